package caseless

import (
	"strings"
	"testing"
)

func TestName(t *testing.T) {
	for want, spellings := range map[string]string{
		"alice":      "ALICE Ａｌｉｃｅ",
		"hélène":     "HÉLÈNE He\u0301le\u0300ne",
		"ipek":       "İpek İPEK i\u0307pek",
		"işik":       "Işık IŞIK ışık",
		"gross":      "Groß GROSS GROẞ",
		"οδυσσεας.π": "Οδυσσέας.Π ΟΔΥΣΣΕΑΣ.Π οδυσσέασ.π",
		"μαιος":      "Μάιος ΜΑΪΟΣ",
		"żółć":       "ŻÓŁĆ",
		"андрей":     "АНДРЕЙ",
		"सीता한ぎ":     "",
	} {
		for name := range strings.FieldsSeq(spellings + " " + want) {
			if got := Name(name); got != want {
				t.Errorf("%s: got %q, want %q", name, got, want)
			}
		}
	}
}
