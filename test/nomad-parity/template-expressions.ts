// Template text whose result depends on nothing but itself. Each line is compared on its own.

const J = String.raw`(parseJSON "{\"b\":{\"y\":[1,2.5,\"on\"],\"x\":null},\"a\":\"<é>\",\"10\":true}")`;
const L = "(sprig_list 3 1 2 1)";
const D = '(sprig_dict "a" 1 "b" (sprig_dict "c" 2))';
const DAY = '(sprig_toDate "2006-01-02T15:04:05Z07:00" "2021-03-04T05:06:07Z")';

/** Each is put between braces, unless it has its own. */
export const EXPRESSIONS: readonly string[] = String.raw`
"/u3+7Q==" | base64Decode | base64Encode
"/u3+7Q==" | base64Decode | len
"_u3-7Q==" | base64URLDecode | sha256Hex
"\xfe\101é" | printf "%q %[1]x %[1]d"
len "é"
index "é" 0
slice "héllo" 0 3
0x1p-2
1_0.5
'a'
1e3
1e21
0o17
printf "%5.2f|%-5s|%05d|%v|%T|%T" 3.14159 "é" 42 1.0 1 "a"
.A.B
(sprig_dict "a" 1).b
{{ scratch.Set "n" "1" }}{{ scratch.SetX "n" "2" }}{{ scratch.Get "n" }} {{ scratch.Key "m" }}
{{ scratch.MapSet "m" "b" 2 }}{{ scratch.MapSetX "m" "a" 1 }}{{ scratch.MapValues "m" }}
spew_sdump "a"
spew_sprintf "%v" 1
${J} | toJSON
${J} | toUnescapedJSON
${J} | toJSONPretty
${J} | toYAML
parseJSON "{\"a\":1,\"t\":{\"s\":\"x\",\"l\":[\"a\"]}}" | toTOML
parseJSON "12345678"
parseYAML "a: [x, y, 010, 1.50, 2020-01-01]"
sprig_dict "ssl" "on" "n" "1" "e" "" "t" "a: b" "m" "a\nb" | toYAML
mergeMap (parseJSON "{\"a\":{\"x\":1},\"c\":1}") (parseJSON "{\"a\":{\"y\":2},\"c\":2}") | toJSON
mergeMapWithOverride (parseJSON "{\"a\":{\"x\":1},\"c\":1}") (parseJSON "{\"a\":{\"y\":2},\"c\":2}") | toJSON
parseJSON "{\"a/b\":\"1\",\"a/c\":\"2\"}" | explodeMap | toJSON
"a:1,b:2" | splitToMap "," ":"
"élan vital" | toTitle
"é" | toUpper
"a1b22" | regexReplaceAll "([0-9]+)" "<$1>"
"a" | hmacSHA256Hex "k"
divide 2 7
divide 2.0 7
sockaddr "GetAllInterfaces | include \"flag\" \"loopback\" | include \"type\" \"ipv4\" | attr \"address\""
sprig_abbrev 5 "hello world"
sprig_abbrevboth 5 10 "1234 5678 9123"
sprig_camelcase "http_server"
sprig_snakecase "FirstHTTPName"
sprig_kebabcase "FirstName"
sprig_swapcase "This Is A.Test"
sprig_cat "a" 1 nil "b"
sprig_initials "First Try"
sprig_nindent 2 "a\nb"
sprig_nospace "a b"
sprig_plural "one" "many" 2
sprig_quote "a" 1
sprig_squote "a"
sprig_repeat 2 "ab"
sprig_substr 1 3 "hello"
sprig_title "hello wORLD"
sprig_untitle "Hello World"
sprig_trimAll "$" "$5$"
sprig_trunc -2 "hello"
sprig_wrap 5 "aaa bbb cccccccc"
sprig_wrapWith 3 "|" "aaaaa b"
sprig_regexFindAll "[2468]" "123456789" 3
sprig_regexReplaceAll "a(x*)b" "-ab-axxb-" "$1"
sprig_regexReplaceAllLiteral "a(x*)b" "-ab-" "$1"
sprig_regexSplit "z+" "pizza" -1
sprig_regexQuoteMeta "1.2+3"
sprig_append ${L} 9
sprig_chunk 3 ${L}
sprig_compact (sprig_list 1 "" 0 "a")
sprig_concat ${L} ${L}
sprig_has 2 ${L}
sprig_initial ${L}
sprig_join "," ${L}
sprig_rest ${L}
sprig_reverse ${L}
sprig_slice ${L} 1 3
sprig_sortAlpha ${L}
sprig_uniq ${L}
sprig_without ${L} 1
sprig_seq 0 2 6
sprig_seq 3
sprig_untilStep 6 0 -2
(sprig_split "," "a,b")._1
sprig_splitn "," 2 "a,b,c"
sprig_dig "b" "c" 0 ${D}
sprig_get ${D} "z"
sprig_keys ${D} | sprig_sortAlpha
sprig_merge ${D} (sprig_dict "a" 5 "b" (sprig_dict "d" 3))
sprig_mergeOverwrite ${D} (sprig_dict "a" 5 "b" (sprig_dict "d" 3))
sprig_omit ${D} "a"
sprig_pick ${D} "a"
sprig_pluck "a" ${D} ${D}
sprig_deepEqual ${D} (sprig_deepCopy ${D})
sprig_toJson ${J}
sprig_toRawJson ${J}
sprig_fromJson "[1"
sprig_atoi "010"
sprig_int "010"
sprig_adler32sum "a"
sprig_b32enc "hello" | sprig_b32dec
sprig_sha1sum "é"
sprig_encryptAES "k" "text" | sprig_decryptAES "k"
sprig_add 1 "2" 3.9
sprig_addf 0.1 0.2
sprig_divf 10 4
sprig_div 7 2
sprig_max 1 "5" 3
sprig_ceil 1.1
sprig_round 123.5555 2
sprig_atoi "x"
sprig_toDecimal "0777"
sprig_int "0x1f"
sprig_coalesce 0 "" "a"
sprig_default "d" 0
sprig_ternary "a" "b" false
sprig_kindOf ${L}
sprig_typeOf ${D}
sprig_clean "a/../b//c/"
sprig_dir "a"
sprig_ext "a.tar.gz"
(sprig_semver "1.2.3-rc.1").Minor
sprig_semverCompare ">=1.2, <2" "1.9.0"
sprig_semverCompare "~1.2" "1.3.0"
sprig_urlParse "https://u:p@h.test:8/a?b=c#d"
sprig_urlJoin (sprig_dict "scheme" "http" "host" "h.test" "path" "/a")
sprig_mustDateModify "1.5h" ${DAY} | sprig_unixEpoch
sprig_duration "95"
sprig_durationRound "2h10m"
`
  .trim()
  .split("\n");

/** Each fails its task. */
export const REFUSED_EXPRESSIONS: readonly string[] = [
  '"*" | base64URLDecode',
  "printf 1",
  'slice "abc" 0 1 2',
  'index (sprig_dict "a" 1) 1',
  'sprig_fail "stop"',
];
