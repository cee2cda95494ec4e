//go:build !unix

package connlimit

func maxDescriptors() int { return 0 }
