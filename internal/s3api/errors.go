package s3api

import "rookery/internal/object"

// Error is an error response, with S3's status, code and message (S3 API reference, "Error responses").
type Error struct {
	Status        int
	Code, Message string
	Details       []object.Field // additional elements of the XML
	DetailsXML    string         // more of them, as XML
	RetryAfter    int            // seconds; 0 is none
	Header        []object.Field // additional header fields
}

func (e *Error) Error() string { return e.Code + ": " + e.Message }

// Faults in the target.
var (
	ErrInvalidURI = &Error{Status: 400, Code: "InvalidURI", Message: "Couldn't parse the specified URI."}
	ErrKeyTooLong = &Error{Status: 400, Code: "KeyTooLongError", Message: "Your key is too long."}
	ErrGetOnly    = &Error{
		Status: 405, Code: "MethodNotAllowed",
		Message: "The specified method is not allowed against this resource.",
		Header:  []object.Field{{Name: "Allow", Value: "GET"}},
	}
	errInvalidVersionID = &Error{Status: 400, Code: "InvalidArgument", Message: "Invalid version id specified."}
	errInvalidPart      = &Error{
		Status: 400, Code: "InvalidArgument",
		Message: "Part number must be an integer between 1 and 10000, inclusive.",
	}
	errInvalidOverride = &Error{
		Status: 400, Code: "InvalidArgument",
		Message: "A response-* parameter has a value that no header may have.",
	}
	errTwoResources      = &Error{Status: 400, Code: "InvalidRequest", Message: "Conflicting query string parameters."}
	errRepeatedParameter = &Error{
		Status: 400, Code: "InvalidArgument", Message: "A query string parameter is given twice.",
	}
	errInvalidSetting = &Error{
		Status: 400, Code: "InvalidArgument",
		Message: "An x-amz-* parameter has a name or a value that no header may have.",
	}
	errInvalidListType = &Error{
		Status: 400, Code: "InvalidArgument", Message: "Invalid List Type: list-type must be 2.",
	}
	errInvalidToken = &Error{
		Status: 400, Code: "InvalidArgument",
		Message: "The continuation token provided is incorrect.",
	}
	errInvalidMaxKeys = &Error{
		Status: 400, Code: "InvalidArgument",
		Message: "Argument max-keys must be an integer between 0 and 2147483647.",
	}
	errInvalidEncoding = &Error{
		Status: 400, Code: "InvalidArgument",
		Message: "Invalid Encoding Method specified in Request.",
	}
)

// The node's own refusals.
var (
	ErrRangeOfPart = &Error{
		Status: 400, Code: "InvalidRequest",
		Message: "Cannot specify both Range header and partNumber query parameter",
	}
	ErrAnonymousOverride = &Error{
		Status: 400, Code: "InvalidRequest",
		Message: "Request specific response headers cannot be used for anonymous GET requests: a response-* " +
			"parameter needs an authenticated request.",
	}
	ErrAccessDenied     = &Error{Status: 403, Code: "AccessDenied", Message: "Access Denied"}
	ErrNoSuchBucket     = &Error{Status: 404, Code: "NoSuchBucket", Message: "The specified bucket does not exist."}
	ErrMethodNotAllowed = &Error{
		Status: 405, Code: "MethodNotAllowed",
		Message: "The specified method is not allowed against this resource.",
		Header:  []object.Field{{Name: "Allow", Value: "GET, HEAD"}},
	}
	ErrURITooLong     = &Error{Status: 414, Code: "RequestURITooLong", Message: "Your request's URI is too long."}
	ErrHeaderTooLarge = &Error{
		Status: 431, Code: "RequestHeaderSectionTooLarge",
		Message: "Your request's header section is too large.",
	}
	ErrBodyOfRead = &Error{
		Status: 400, Code: "InvalidRequest",
		Message: "A request that reads has no body: send it without Transfer-Encoding, and without Content-Length " +
			"or with 0.",
	}
	ErrBodyTooLarge = &Error{
		Status: 413, Code: "EntityTooLarge",
		Message: "A request that reads has no body, and this one exceeds the maximum allowed size.",
	}
	ErrPreconditionFailed = &Error{
		Status: 412, Code: "PreconditionFailed",
		Message: "At least one of the pre-conditions you specified did not hold",
	}
	errInvalidRange   = &Error{Status: 416, Code: "InvalidRange", Message: "The requested range is not satisfiable"}
	ErrSlowDown       = &Error{Status: 429, Code: "SlowDown", Message: "Please reduce your request rate."}
	ErrNotImplemented = &Error{
		Status: 501, Code: "NotImplemented",
		Message: "The request implies functionality that is not implemented.",
	}
	ErrInvalidAttributes = &Error{Status: 400, Code: "InvalidArgument", Message: "Invalid attribute name specified."}
	ErrNoAttributes      = &Error{
		Status: 400, Code: "InvalidRequest",
		Message: "The x-amz-object-attributes header specifying the attributes to be retrieved is either missing " +
			"or empty",
	}
	ErrInvalidMaxParts = &Error{
		Status: 400, Code: "InvalidArgument",
		Message: "x-amz-max-parts and x-amz-part-number-marker must be integers between 0 and 2147483647.",
	}
	ErrInternal = &Error{
		Status: 500, Code: "InternalError",
		Message: "We encountered an internal error. Please try again.",
	}
	errClientGone = &Error{Status: StatusClientGone, Code: "RequestCanceled", Message: "The client has gone."}
)

// Faults in the body.
var (
	ErrLengthNeeded = &Error{
		Status: 411, Code: "MissingContentLength",
		Message: "You must provide the Content-Length HTTP header.",
	}
	ErrWrongLength = &Error{
		Status: 400, Code: "IncompleteBody",
		Message: "You did not provide the number of bytes specified by the Content-Length HTTP header",
	}
	ErrMalformedXML = &Error{
		Status: 400, Code: "MalformedXML",
		Message: "The XML you provided was not well-formed or did not validate against our published schema",
	}
	errBrokenChunk = &Error{Status: 400, Code: "IncompleteBody", Message: "The request body terminated unexpectedly"}
	errBadDigest   = &Error{
		Status: 400, Code: "BadDigest",
		Message: "The Content-MD5 or checksum value that you specified did not match what the server received.",
	}
)

// InvalidArgument returns S3's error for one parameter or header field.
func InvalidArgument(message, name, value string) *Error {
	return &Error{
		Status: 400, Code: "InvalidArgument", Message: message,
		Details: []object.Field{{Name: "ArgumentName", Value: name}, {Name: "ArgumentValue", Value: value}},
	}
}
