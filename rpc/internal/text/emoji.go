package text

import (
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/clipperhouse/uax29/v2/graphemes"
	"go.mau.fi/util/variationselector"
	"golang.org/x/text/unicode/norm"
)

// These characters combine others to one emoji (UTS 51).
const (
	zeroWidthJoiner = '\u200d'
	keycap          = '\u20e3'     // follows a digit, # or *
	blackFlag       = '\U0001f3f4' // with tags, the flag of a region such as Wales
	firstTag        = '\U000e0020'
	cancelTag       = '\U000e007f' // the last tag of a flag
)

func isTag(r rune) bool { return firstTag <= r && r <= cancelTag }

func isSkinTone(r rune) bool { return 0x1f3fb <= r && r <= 0x1f3ff }

// isPictograph reports whether a character has the property
// Extended_Pictographic, which includes the code points that Unicode reserves
// for future emoji.
func isPictograph(r rune) bool {
	// No library exports the property. But only such a character forms one
	// cluster with a joiner and an emoji (UAX 29, GB11).
	probe := string(r) + "\u200d😀"
	return graphemes.FromString(probe).First() == probe
}

// maxJoinedEmoji is the number of pictographs in the longest emoji, such as a
// family. A device draws an unknown sequence as its separate parts.
const maxJoinedEmoji = 4

// emojiWithoutPictograph matches the emoji that are not made of pictographs
// and joiners.
var emojiWithoutPictograph = regexp.MustCompile(`^(?:` +
	`[0-9#*]\x{20e3}|` + // a keycap
	`[\x{1f3fb}-\x{1f3ff}]|` + // a skin tone
	`[\x{1f1e6}-\x{1f1ff}]{2}|` + // the flag of a country
	`\x{1f3f4}[\x{e0061}-\x{e007a}]{2}[\x{e0030}-\x{e0039}\x{e0061}-\x{e007a}]{1,4}\x{e007f}` + // the flag of a region
	`)$`)

// IsEmoji reports whether s is exactly one emoji. It checks the shape (UTS 51,
// section 1.4) instead of a list, because phones have newer emoji than a node.
func IsEmoji(s string) bool {
	s = variationselector.Remove(s)
	if emojiWithoutPictograph.MatchString(s) {
		return true
	}

	parts := strings.Split(s, string(zeroWidthJoiner))
	if len(parts) == 1 {
		return isTonedPictograph(s)
	}

	isInvalid := func(part string) bool { return !isTonedPictograph(part) || strings.ContainsFunc(part, depictsLetters) }
	return len(parts) <= maxJoinedEmoji && !slices.ContainsFunc(parts, isInvalid)
}

// isTonedPictograph reports whether s is one pictograph with an optional skin
// tone.
func isTonedPictograph(s string) bool {
	r := []rune(s)
	hasTone := len(r) == 2 && isSkinTone(r[1])
	return (len(r) == 1 || hasTone) && isPictograph(r[0])
}

// depictsLetters reports whether a pictograph is a picture of letters, such as
// 🅰 or ™. No emoji joins them, and a sequence of them would spell a word.
func depictsLetters(r rune) bool {
	isEnclosed := 0x1f100 <= r && r <= 0x1f2ff
	return isEnclosed || r == '©' || r == '®' || !norm.NFKC.IsNormalString(string(r))
}

// emojiVariants replaces the sequences that keyboards offer as variants of one
// emoji (UTS 51, section 2). Its input has no skin tones and no selectors.
var emojiVariants = strings.NewReplacer(
	"\u200d♀", "", "\u200d♂", "", // gender
	"\u200d🦰", "", "\u200d🦱", "", "\u200d🦲", "", "\u200d🦳", "", // hair
	"\u200d➡", "", // direction
	// These emoji become sequences when they have two different skin tones.
	"🫱\u200d🫲", "🤝", "🧑\u200d❤\u200d🧑", "💑", "🧑\u200d❤\u200d💋\u200d🧑", "💏",
	"👩\u200d🤝\u200d👨", "👫", "👩\u200d🤝\u200d👩", "👭", "👨\u200d🤝\u200d👨", "👬",
)

// foldEmojiVariants applies emojiVariants until no variant is left. That takes
// only a few passes: Fold keeps no two joiners in a row, so variants cannot
// nest deeply.
func foldEmojiVariants(s string) string {
	for before := ""; s != before && strings.ContainsRune(s, zeroWidthJoiner); {
		before = s
		s = emojiVariants.Replace(s)
	}
	return s
}

// mayBeEmoji reports whether a character can be a part of an emoji with
// joiners. Phones have newer emoji than the tables of Go, so unassigned
// characters count too.
func mayBeEmoji(r rune) bool {
	return r > unicode.MaxASCII && unicode.In(r, unicode.S, unicode.Cn) && !isInvisible(r) && !isBlank(r)
}

// CleanReaction returns the key of a reaction, which is empty if s has no
// visible character.
//
// Keyboards encode the same emoji with and without variation selectors, and all
// these forms must count as one reaction. Without its selector, however, an
// emoji such as the heart is drawn as a black sign. So the key is a label (see
// [CleanLabel]) without spaces, in NFC, in which each emoji is fully qualified
// (UTS 51).
func CleanReaction(s string) string {
	s = strings.Map(func(r rune) rune {
		if isBlank(r) || unicode.Is(unicode.Variation_Selector, r) {
			return -1
		}
		return r
	}, CleanText(s))

	// NFC can change what CleanLabel keeps, and a removal can allow a further
	// composition.
	label := CleanLabel(norm.NFC.String(s))
	return variationselector.FullyQualify(norm.NFC.String(label))
}
