package operator

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"math/big"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
)

// newCertificate returns a certificate that expires after some time.
func newCertificate(t *testing.T, valid time.Duration) *tls.Config {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	assert.NoError(t, err)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(valid)}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	assert.NoError(t, err)
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: key}}}
}

func TestMonitor(t *testing.T) {
	const gib = 1 << 30
	space := func(free, total uint64) func() (uint64, uint64) {
		return func() (uint64, uint64) { return free, total }
	}

	for name, tt := range map[string]struct {
		disk        func() (free, total uint64)
		certificate time.Duration // validity; 0 for no certificate
		run         func(m *monitor)
		want        string // code and text of the finding, or empty
	}{
		"healthy":                    {disk: space(50*gib, 100*gib), certificate: 30 * 24 * time.Hour},
		"unknown disk":               {disk: space(0, 0)},
		"little free space":          {disk: space(gib, 20*gib), want: "LOW_DISK n1 has 1024 MiB of free disk space, which is 5 %"},
		"the certificate expires":    {disk: space(0, 0), certificate: 5*24*time.Hour + time.Minute, want: "CERTIFICATE_EXPIRES the certificate of n1 expires in 5 days"},
		"the certificate is expired": {disk: space(0, 0), certificate: -time.Minute, want: "CERTIFICATE_EXPIRES the certificate of n1 has expired"},
		"many leaders": {
			disk: space(0, 0),
			run: func(m *monitor) {
				for term := range uint64(14) {
					m.Update("n2", term+1, time.Now())
					m.Update("", term+2, time.Now()) // an election that may fail
				}
			},
			want: "LEADER_CHANGES the cluster had 14 leaders in the last hour",
		},
		"many leaders, long ago": {
			disk: space(0, 0),
			run: func(m *monitor) {
				for term := range uint64(14) {
					m.Update("n2", term+1, time.Now())
				}
				time.Sleep(time.Hour)
				m.Update("n2", 14, time.Now())
			},
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			var config *tls.Config
			if tt.certificate != 0 {
				config = newCertificate(t, tt.certificate)
			}
			lowDisk := func() bool {
				free, total := tt.disk()
				return free < total/10
			}
			m := newMonitor("n1", tt.disk, lowDisk, config)

			if tt.run != nil {
				tt.run(m)
			} else {
				m.Update("", 0, time.Now())
			}
			synctest.Wait() // until the disk has responded

			got := ""
			for _, f := range m.Findings() {
				got += string(f.Code) + " " + f.Text
				if f.Fix == "" {
					t.Errorf("%s: no fix", name)
				}
			}
			if !strings.HasPrefix(got, tt.want) || (tt.want == "" && got != "") {
				t.Errorf("%s: got %q, want %q", name, got, tt.want)
			}
		})
	}
}

// TestMonitor_Descriptors: the process reports that few file descriptors are
// left, before connections fail.
func TestMonitor_Descriptors(t *testing.T) {
	m := newMonitor("n1", nil, nil, nil)
	m.process.Store(&process{openFiles: 812, maxFiles: 1024})
	if f := m.Findings(); len(f) != 1 || f[0].Code != "FEW_DESCRIPTORS" || !strings.Contains(f[0].Text, "may open 1024 files, and 812 are open") {
		t.Errorf("got %+v", f)
	}
}

// TestMonitor_DiskHangs: a disk that does not respond blocks neither the
// updates nor the findings.
func TestMonitor_DiskHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answer := make(chan struct{})
		calls := 0
		diskSpace := func() (uint64, uint64) {
			calls++
			<-answer
			return 1, 100
		}
		m := newMonitor("n1", diskSpace, func() bool { return true }, nil)

		for range 60 {
			m.Update("", 0, time.Now())
			time.Sleep(time.Second)
		}
		synctest.Wait() // orders the accesses to calls

		if f := m.Findings(); len(f) != 0 || calls != 1 {
			t.Errorf("got %+v after %d calls", f, calls)
		}
		close(answer)
	})
}

// TestMonitor_DiskFillsQuickly: LOW_DISK does not contain the free space from
// the time before.
func TestMonitor_DiskFillsQuickly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const total = 1 << 30
		var free uint64
		m := newMonitor("n1", func() (uint64, uint64) { return free, total }, func() bool { return free < total/10 }, nil)
		for _, free = range []uint64{total, 40 << 20} {
			m.Update("", 0, time.Now())
			synctest.Wait()
		}
		if f := m.Findings(); len(f) != 1 || !strings.Contains(f[0].Text, "40 MiB of free disk space, which is 3 %") {
			t.Errorf("got %+v", f)
		}
	})
}
