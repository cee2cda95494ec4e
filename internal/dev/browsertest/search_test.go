package browsertest

import (
	"fmt"
	"testing"
)

// TestPage_Year: a date has its year, unless that is the current one.
func TestPage_Year(t *testing.T) {
	pages.enter(t)
	ann := register(t, "ann")
	const hasYear = `import("/me/dom.js").then(({ dayAndTime }) => /\d{4}/.test(dayAndTime.format(new Date(%s))))`
	ann.expect(fmt.Sprintf(hasYear, "2016, 6, 23"), "true")
	ann.expect(fmt.Sprintf(hasYear, ""), "false")
}
