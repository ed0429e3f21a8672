package transport

import (
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"unicode/utf8"

	"google.golang.org/genproto/googleapis/api/annotations"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"lockd/wire/lockdv1"
)

// route is the HTTP method and path of a call, from its annotation in lockd.proto.
type route struct {
	method  string
	paths   *regexp.Regexp
	request protoreflect.MessageDescriptor
}

var routes = routesOf(lockdv1.File_lockd_v1_lockd_proto)

func routesOf(file protoreflect.FileDescriptor) (all []route) {
	for i := range file.Services().Len() {
		all = append(all, methodRoutes(file.Services().Get(i).Methods())...)
	}
	return all
}

func methodRoutes(methods protoreflect.MethodDescriptors) (all []route) {
	for i := range methods.Len() {
		rule := proto.GetExtension(methods.Get(i).Options(), annotations.E_Http).(*annotations.HttpRule)
		bindings := append([]*annotations.HttpRule{rule}, rule.GetAdditionalBindings()...)
		for _, binding := range bindings {
			for method, template := range map[string]string{
				http.MethodGet: binding.GetGet(), http.MethodPost: binding.GetPost(), http.MethodDelete: binding.GetDelete(),
			} {
				if template != "" {
					all = append(all, route{method, pathsOf(template), methods.Get(i).Input()})
				}
			}
		}
	}
	return all
}

// pathsOf matches the paths of a template such as /v1/locks/{name=**}/acquire.
func pathsOf(template string) *regexp.Regexp {
	long := regexp.MustCompile(`\{[a-z]+=\*\*\}`).ReplaceAllLiteralString(template, ".*")
	return regexp.MustCompile("(?s)^" + regexp.MustCompile(`\{[a-z]+\}`).ReplaceAllLiteralString(long, "[^/]+") + "$")
}

// findRoute returns the route of a request. If there is none, allowed are the methods that exist for the path.
func findRoute(method, path string) (found *route, allowed []string) {
	for i, r := range routes {
		if !r.paths.MatchString(path) {
			continue
		}
		if r.method == method {
			return &routes[i], nil
		}
		allowed = append(allowed, r.method)
	}
	slices.Sort(allowed)
	return nil, slices.Compact(allowed)
}

// plainParameters corrects the names of URL parameters as decodeBody does those of fields.
func (r *route) plainParameters(query string, response http.Header) (string, error) {
	values, err := url.ParseQuery(query)
	if err != nil || len(values) == 0 {
		return query, err
	}
	if r.method == http.MethodPost {
		warn(response, "ignored the parameters in the URL: the fields of a POST stand in its body")
		return query, r.checkDropped(values)
	}
	known, ignored := url.Values{}, []string(nil)
	for name, texts := range values {
		field, err := fieldOf(r.request, name)
		if err != nil {
			return "", err
		}
		if field == nil {
			ignored = append(ignored, name)
			continue
		}
		if slices.ContainsFunc(texts, func(text string) bool { return !utf8.ValidString(text) }) {
			return "", fmt.Errorf("the parameter %s is not UTF-8", field.JSONName())
		}
		known[field.JSONName()] = append(known[field.JSONName()], texts...)
	}
	if len(ignored) > 0 {
		slices.Sort(ignored)
		warn(response, "ignored the unknown parameters "+shortList(ignored))
	}
	return known.Encode(), nil
}

// checkDropped refuses the URL parameters of a POST if the call would grant another lock without them.
func (r *route) checkDropped(parameters url.Values) error {
	for name, values := range parameters {
		for _, value := range values {
			if calls := callsWithTerm(r.request, name, value); calls != "" {
				return fmt.Errorf("%q is in the URL, but the fields of a POST stand in its body: see %s", name, calls)
			}
		}
	}
	return nil
}
