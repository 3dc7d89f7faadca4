add_module(console DEPS base rt client node PRIVATE_LIBS dep::z TEST_DEPS sim OWN_FUZZERS)
add_fuzzer(console_http_fuzz SOURCES http_fuzz.cc http.cc DEPS base)
