add_module(http DEPS base rt client node PRIVATE_LIBS dep::z OWN_FUZZERS)
add_fuzzer(http_fuzz SOURCES http_fuzz.cc http.cc DEPS base)
