package sysinfo

import (
	"unsafe"

	"golang.org/x/sys/windows"
)

func readMachine() uint64 {
	// This is MEMORYSTATUSEX of the Windows API.
	var status struct {
		length, _ uint32
		totalPhys uint64
		_         [6]uint64
	}
	status.length = uint32(unsafe.Sizeof(status))
	proc := windows.NewLazySystemDLL("kernel32.dll").NewProc("GlobalMemoryStatusEx")
	if ok, _, _ := proc.Call(uintptr(unsafe.Pointer(&status))); ok == 0 {
		return Unknown
	}
	return status.totalPhys
}
