include(${PROJECT_SOURCE_DIR}/schema/generate.cmake)

# Random instances of every message, for this module's tests and for tests/kafka/codec.
add_library(wire_samples STATIC EXCLUDE_FROM_ALL testing/sample_table.cc)
target_link_libraries(wire_samples PUBLIC wire)
# Much code that runs for seconds: not worth optimising, nor instrumenting beside the codecs it calls.
target_compile_options(wire_samples PRIVATE -O0 -g0)
if(MOLDAU_SANITIZE)
  target_compile_options(wire_samples PRIVATE -fno-sanitize=all)
endif()

add_module(wire DEPS base TEST_DEPS wire_samples SOURCES ${WIRE_SOURCES} ${WIRE_HEADERS})

# The generated codecs compile in a few files, each with its standard headers once.
set_target_properties(wire PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 36)
file(GLOB hand_written *.cc internal/*.cc)
# The table of all messages wants to see none of their structs.
set_source_files_properties(${hand_written} ${PROJECT_BINARY_DIR}/generated/wire/registry_table.cc
                            PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
# The codecs of our tagged fields share nothing with those of messages.
set_source_files_properties(${wire_dir}/tag_codecs.cc ${wire_dir}/tag_table.cc
                            PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
list(FILTER hand_written EXCLUDE REGEX "_(test|fuzz|bench)\\.cc$")
compile_apart(wire hand_written ${hand_written})
