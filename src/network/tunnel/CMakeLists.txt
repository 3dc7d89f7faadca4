add_module(tunnel
  DEPS base rt wire client peers
  TEST_DEPS sim_runtime OWN_FUZZERS)
# Without the files that dial, which would bring the whole client into the fuzzers' build.
add_fuzzer(tunnel_fuzz
  SOURCES tunnel_fuzz.cc tunnel.cc stream.cc internal/lane.cc messages.cc opening.cc repeats.cc
  DEPS sim_runtime rt wire base)
