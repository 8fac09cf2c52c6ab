package executable

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestStart(t *testing.T) {
	for content, want := range map[string]string{
		"#!/bin/sh\necho ran $1":        "ran it",
		"echo ran $1":                   "ran it",
		"#!/bin/sh\r\necho ran":         "Windows line ends",
		"#!/usr/bin/env sh\r\necho ran": "Windows line ends",
		"\ufeff#!/bin/sh\necho ran":     "byte order mark",
		"#! /no/python -u\n":            "its interpreter /no/python: no such file",
		"\x7fELF\x00\x00":               "another processor",
	} {
		file := filepath.Join(t.TempDir(), "job")
		if err := os.WriteFile(file, []byte(content), 0o700); err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		err := Start([]string{file, "it"}, func(path string, argv []string) error {
			return (&exec.Cmd{Path: path, Args: argv, Stdout: &out}).Run()
		})
		if got := fmt.Sprint(&out, err); !strings.Contains(got, want) || (err != nil && !strings.Contains(got, file)) {
			t.Errorf("%q: %s, want %q", content, got, want)
		}
	}
}
