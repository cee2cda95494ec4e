// Package mediatype decides which media type an uploaded file has, and which
// files a browser may show.
//
// The type that a client claims can be a lie, such as image/png for a page with
// a script. So a file gets a type that browsers show only if its first bytes
// are those of a raster image, of audio or of video.
//
// [net/http.DetectContentType] lacks what phones produce: HEIC, AVIF, QuickTime
// and M4A. It also takes each text that begins with "BM" for an image.
package mediatype

import (
	"mime"
	"path"
	"strings"
)

// Unknown is the type of a file about which nothing is known.
const Unknown = "application/octet-stream"

// HeadBytes is the number of bytes of a file that [Verify] examines.
const HeadBytes = 12

// signatures has the first bytes of each format, where ? stands for any byte.
// The first match counts. A container can hold audio or video, which its first
// bytes do not tell, so it has a second type that the client may choose.
var signatures = []struct{ head, mediaType, alternative string }{
	{"\xff\xd8\xff", "image/jpeg", ""},
	{"\x89PNG\r\n\x1a\n", "image/png", ""},
	{"GIF87a", "image/gif", ""},
	{"GIF89a", "image/gif", ""},
	{"RIFF????WEBP", "image/webp", ""},
	{"BM????\x00\x00\x00\x00", "image/bmp", ""},
	{"\x00\x00??ftypavi", "image/avif", ""},
	{"\x00\x00??ftyphei", "image/heic", ""},
	{"\x00\x00??ftypmif1", "image/heif", ""},
	{"\x00\x00??ftypqt", "video/quicktime", ""},
	{"\x00\x00??ftypM4A", "audio/mp4", ""},
	{"\x00\x00??ftyp", "video/mp4", "audio/mp4"},
	{"\x1a\x45\xdf\xa3", "video/webm", "audio/webm"},
	{"OggS\x00", "audio/ogg", "video/ogg"},
	{"RIFF????WAVE", "audio/wav", ""},
	{"fLaC", "audio/flac", ""},
	{"ID3?\x00", "audio/mpeg", ""},
	{"\xff\xfb", "audio/mpeg", ""},
	{"\xff\xf3", "audio/mpeg", ""},
	{"\xff\xf1", "audio/aac", ""},
	{"\xff\xf9", "audio/aac", ""},
}

// Claimed returns the type that an upload claims, in lower case and without
// parameters. If the upload states no valid type, the extension of its name
// decides. The result is never empty.
func Claimed(stated, name string) string {
	for _, candidate := range []string{stated, mime.TypeByExtension(path.Ext(name))} {
		mediaType, _, _ := mime.ParseMediaType(candidate) // empty if the type is invalid
		if strings.Contains(mediaType, "/") && mediaType != Unknown {
			return mediaType
		}
	}
	return Unknown
}

// Verify returns the type of a file. claimed is the result of [Claimed], and
// head has the first [HeadBytes] of the file, or all of a shorter file.
func Verify(claimed string, head []byte) string {
	for _, s := range signatures {
		if !matches(head, s.head) {
			continue
		}
		if claimed == s.alternative {
			return claimed
		}
		return s.mediaType
	}
	if IsInline(claimed) {
		return Unknown
	}
	return claimed
}

func matches(head []byte, pattern string) bool {
	for i, want := range []byte(pattern) {
		if i == len(head) || want != '?' && want != head[i] {
			return false
		}
	}
	return true
}

// IsInline reports whether a browser may show a file whose type is a result of
// [Verify]. It must save all other files.
func IsInline(mediaType string) bool {
	kind, _, _ := strings.Cut(mediaType, "/")
	return kind == "image" || kind == "audio" || kind == "video"
}
