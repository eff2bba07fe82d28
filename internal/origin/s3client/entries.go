package s3client

import (
	"fmt"
	"strconv"
	"strings"

	"rookery/internal/object"
)

// ParseList returns the objects on a page of ListObjectsV2, and the continuation token for the next page. The token is
// "" after the last page. The document must come from Client.Query, because ParseList relies on the checks that Query
// makes. The query must not have URLEncoded set.
func ParseList(document string) (objects []object.Listed, next string, err error) {
	rest := document
	for {
		entry, after, ok := element(rest, "Contents")
		if !ok {
			break
		}
		rest = after
		key, _, hasKey := element(entry, "Key")
		name, valid := unescape(key)
		size, _, _ := element(entry, "Size")
		bytes, sizeErr := strconv.ParseInt(size, 10, 64)
		if !hasKey || !valid || sizeErr != nil || bytes < 0 {
			return nil, "", fmt.Errorf("%w: an entry %.200q", errDocument, entry)
		}
		objects = append(objects, object.Listed{Name: name, Size: bytes})
	}
	if truncated, _, _ := element(document, "IsTruncated"); truncated != "true" {
		return objects, "", nil
	}
	token, _, _ := element(document, "NextContinuationToken")
	next, valid := unescape(token)
	if next == "" || !valid {
		return nil, "", fmt.Errorf("%w: a page of a list without a token for the next", errDocument)
	}
	return objects, next, nil
}

// element finds the first XML element with the given name in text. It returns the element's content, and the text that
// follows the element.
func element(text, name string) (content, after string, ok bool) {
	_, text, ok = strings.Cut(text, "<"+name+">")
	if !ok {
		return "", "", false
	}
	return strings.Cut(text, "</"+name+">")
}
