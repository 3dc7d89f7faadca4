add_module(objects
  DEPS base config rt wire record security client
  PRIVATE_LIBS dep::pugixml
  TEST_DEPS sim_runtime sim_bucket OWN_FUZZERS)
add_fuzzer(objects_s3_text_fuzz SOURCES s3_text_fuzz.cc internal/s3_text.cc DEPS base)
target_link_libraries(objects_s3_text_fuzz PRIVATE dep::pugixml)
