add_module(server
  DEPS base config rt wire security metadata tunnel
  TEST_DEPS sim_runtime OWN_FUZZERS)
add_fuzzer(server_proxy_header_fuzz SOURCES proxy_header_fuzz.cc proxy_header.cc DEPS rt base)
add_fuzzer(server_frames_fuzz SOURCES frames_fuzz.cc frame_reader.cc frame_budget.cc
  DEPS sim_runtime rt base)
