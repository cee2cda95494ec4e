//go:build !unix

package guard

func maxDescriptors() int { return 0 }
