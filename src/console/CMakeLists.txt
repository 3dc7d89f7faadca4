add_module(console DEPS base rt node TEST_DEPS sim OWN_FUZZERS)
add_fuzzer(console_http_fuzz SOURCES http_fuzz.cc http.cc DEPS base)
