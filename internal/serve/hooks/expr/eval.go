package expr

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"cel.dev/cel-go/common/types"
)

// Holds evaluates a condition. A nil Program holds. A condition without a result does not.
func (p *Program) Holds(in *Input) (bool, error) {
	if p == nil {
		return true, nil
	}
	in.masked = ""
	out, _, err := p.program.Eval(in)
	if err != nil || types.IsUnknown(out) {
		return false, err
	}
	holds, ok := out.(types.Bool)
	if !ok {
		return false, fmt.Errorf("want a bool, got %s", out.Type().TypeName())
	}
	return bool(holds), nil
}

// Text evaluates an expression that is no condition; "" if it has no result. A Location or a HeaderValue is printable
// ASCII, in which the client's text has no syntax.
func (p *Program) Text(in *Input) (string, error) {
	in.masked = syntaxOf[p.kind]
	out, _, err := p.program.Eval(in)
	if err != nil || types.IsUnknown(out) {
		return "", err
	}
	text, ok := out.(types.String)
	switch {
	case !ok:
		return "", fmt.Errorf("want a string, got %s", out.Type().TypeName())
	case p.kind == Location:
		return encode(string(text), " \"<>\\^`{|}"), nil
	case p.kind == HeaderValue:
		return encode(string(text), ""), nil
	}
	return string(text), nil
}

// syntaxOf are the characters with which a client could change the structure of a result: end a path, add a parameter,
// name a scheme or a user, or leave a quoted string.
var syntaxOf = [...]string{Location: `%?#&+=:@;`, HeaderValue: `"\`}

// firstMask is the first of the private-use characters that stand for a client's ASCII characters while an expression
// runs. One character replaces one, so that indexes keep their meaning.
const firstMask = 0xF0000

func isMask(r rune) bool { return firstMask <= r && r < firstMask+utf8.RuneSelf }

func mask(text, characters string) string {
	if characters == "" || !strings.ContainsAny(text, characters) {
		return text
	}
	return strings.Map(func(r rune) rune {
		if strings.ContainsRune(characters, r) {
			return firstMask + r
		}
		return r
	}, text)
}

func unmask(text string) string {
	return strings.Map(func(r rune) rune {
		if isMask(r) {
			return r - firstMask
		}
		return r
	}, text)
}

// maskJSON returns a copy of a decoded JSON value, with its strings masked.
func maskJSON(value any, characters string) any {
	switch value := value.(type) {
	case string:
		return mask(value, characters)
	case []any:
		items := make([]any, len(value))
		for i, item := range value {
			items[i] = maskJSON(item, characters)
		}
		return items
	case map[string]any:
		members := make(map[string]any, len(value))
		for name, member := range value {
			members[name] = maskJSON(member, characters)
		}
		return members
	}
	return value
}

// encode percent-encodes masked characters, those in also, and all that are not printable ASCII.
func encode(text, also string) string {
	needsEscape := func(r rune) bool { return r < ' ' || r > '~' || strings.ContainsRune(also, r) }
	if !strings.ContainsFunc(text, needsEscape) {
		return text
	}
	var out []byte
	for _, r := range text {
		if !needsEscape(r) {
			out = append(out, byte(r))
			continue
		}
		for _, b := range []byte(unmask(string(r))) {
			out = fmt.Appendf(out, "%%%02X", b)
		}
	}
	return string(out)
}
