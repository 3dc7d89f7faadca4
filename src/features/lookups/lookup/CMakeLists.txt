add_module(lookup
  DEPS base rt record logstate storage
  TEST_DEPS sim_runtime OWN_FUZZERS)
add_fuzzer(lookup_run_fuzz SOURCES run_fuzz.cc internal/run_format.cc DEPS base)
plant_for_sim(lookup key_index.cc key_index_find.cc)
