package config

import (
	"crypto/x509"
	"encoding/binary"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/alecthomas/assert/v2"
	"github.com/spf13/pflag"

	"example.com/chat/internal/dev/must"
)

// savedForms returns a text as the programs of Windows save it.
func savedForms(text string) map[string]string {
	crlf := strings.ReplaceAll(text, "\n", "\r\n")
	units := utf16.Encode([]rune("\ufeff" + crlf))
	return map[string]string{
		"clean":      text,
		"CRLF":       crlf,
		"mark":       "\ufeff" + crlf,
		"echo":       strings.ReplaceAll(text, "\n", " \r\n"),
		"PowerShell": string(must.Get(binary.Append(nil, binary.LittleEndian, units))),
		"big-endian": string(must.Get(binary.Append(nil, binary.BigEndian, units))),
	}
}

func TestRead_FromWindows(t *testing.T) {
	for form, text := range savedForms("{\n\"data-dir\": \"büro\"\n}\n") {
		f, err := Read(write(t, text))
		assert.NoError(t, err, form)
		assert.Equal(t, map[string]string{"data-dir": "büro"}, f.Flags, form)
	}
	for form, text := range savedForms("{\n\"id\": \"a\",\n}\n") {
		_, err := Read(write(t, text))
		assert.Contains(t, err.Error(), "line 3: ", form)
	}

	_, err := Read(write(t, "{\n\"data-dir\": \"b\xfcro\"\n}\n")) // Windows-1252
	assert.Contains(t, err.Error(), "line 2: the text is not UTF-8")
}

func TestReadSecrets_FromWindows(t *testing.T) {
	secret := strings.Repeat("s", 32)
	for form, text := range savedForms(secret + "\n") {
		assert.Equal(t, Secrets{Current: []byte(secret)}, must.Get(ReadSecrets(write(t, text))), form)
		assert.Equal(t, strings.TrimRight(text, "\r\n"), string(must.Get(ReadVerbatimSecret(write(t, text)))), form)
	}

	old := strings.Repeat("o", 32)
	forms := savedForms(secret + "\n" + old + "\n")
	forms["joined files"] = secret + "\n\ufeff" + old + "\r\n"
	for form, text := range forms {
		assert.Equal(t, Secrets{[]byte(secret), []byte(old)}, must.Get(ReadSecrets(write(t, text))), form)
	}
}

func TestReadSecrets_Unchanged(t *testing.T) {
	random := strings.Repeat("\x91\x4e\n\x80", 8)
	for _, secret := range []string{
		"\xff\xfe" + random,
		"\xfe\xff" + random,
		"\ufeff" + random,
		" " + random + " ",
		strings.Repeat("s", 31) + " ",
	} {
		assert.Equal(t, Secrets{Current: []byte(secret)}, must.Get(ReadSecrets(write(t, secret))), "%q", secret)
	}
}

func TestBackupKeys_FromWindows(t *testing.T) {
	key := strings.Repeat("k", 32)
	oldKey := strings.Repeat("o", 32)
	t.Setenv("CHAT_BACKUP_KEY", "\ufeff"+key+"\r\n\ufeff"+oldKey+" \r")

	current, old, err := BackupKeys()
	assert.NoError(t, err)
	assert.Equal(t, key, string(current))
	assert.Equal(t, [][]byte{[]byte(oldKey)}, old)

	short := "\ufeff" + key[1:]
	t.Setenv("CHAT_BACKUP_KEY", short)
	current, _, err = BackupKeys()
	assert.NoError(t, err)
	assert.Equal(t, short, string(current))
}

func TestTLS_FromWindows(t *testing.T) {
	cert, key := newCertificate(t, 1)
	other, _ := newCertificate(t, 2)
	want := x509.NewCertPool()
	want.AppendCertsFromPEM(cert)
	want.AppendCertsFromPEM(other)

	for form, ca := range savedForms(string(cert) + "\ufeff" + string(other)) {
		flags := TLS{
			ca:   write(t, ca),
			cert: write(t, savedForms(string(cert))[form]),
			key:  write(t, savedForms(string(key))[form]),
		}
		c, err := flags.Config()
		assert.NoError(t, err, form)
		assert.True(t, want.Equal(c.RootCAs), form)
	}

	damaged := "# ours\n" + strings.Replace(string(cert), "MI", "M?", 1) + string(other)
	_, err := TLS{ca: write(t, damaged)}.Config()
	assert.Contains(t, err.Error(), "line 2: ")
}

func TestServers_Spaces(t *testing.T) {
	assert.Equal(t, []string{"a:1", "b:2"}, must.Get(Connection{servers: "a:1, b:2,\r"}.Servers()))
}

func TestSetFromEnvironment_DataDir(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	t.Setenv("CHAT_DATA_DIR", dir+"\r")
	read := func() (string, error) {
		s := pflag.NewFlagSet("", pflag.ContinueOnError)
		value := s.String("data-dir", "", "")
		err := SetFromEnvironment(s, "data-dir")
		return *value, err
	}
	create := func(dir string) {
		must.Do(os.MkdirAll(dir, 0o700))
		must.Do(os.WriteFile(filepath.Join(dir, "node.json"), nil, 0o600))
	}
	assert.Equal(t, dir, must.Get(read()))

	if runtime.GOOS == "windows" { // its names cannot contain a carriage return
		return
	}
	create(dir + "\r")
	assert.Equal(t, dir+"\r", must.Get(read()))
	must.Do(os.Mkdir(dir, 0o700))
	assert.Equal(t, dir+"\r", must.Get(read()))

	create(dir)
	_, err := read()
	assert.Contains(t, err.Error(), `data\r" and "`)
}
