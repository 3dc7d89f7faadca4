# The command line parser throws: its users alone are compiled with exceptions.
if(MOLDAU_PCH)
  add_pch(cli_pch HEADERS <CLI/CLI.hpp> OPTIONS -fexceptions)
endif()

glob_parts(sources ".cc" admin bench check cluster common group link log logs moves node records schema sql txn usage)
list(FILTER sources EXCLUDE REGEX "_(test|fuzz)\\.cc$")
add_executable(moldau ${sources})
# In large units in every tree, because the command line parser, a header, costs more than many
# files. One unit for all would set the time of a build on many cores.
set_target_properties(moldau PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 64)
target_compile_definitions(moldau PRIVATE MOLDAU_VERSION="${PROJECT_VERSION}")
link_modules(moldau PRIVATE
  base config rt wire record security logstate metadata raft controller replica coord storage client
  balance serde schema_client server survey manual web node http metrics logformat intake registry_rest edge sql link_verify erasure eraser io sim)
target_link_libraries(moldau PRIVATE dep::re2)
target_compile_options(moldau PRIVATE -fexceptions)
use_pch(moldau cli_pch)

add_executable(moldau_start EXCLUDE_FROM_ALL
  testing/start_only.cc node/start.cc node/node_options.cc node/settings_file.cc
  node/local_cluster.cc node/local_nodes.cc node/child_process.cc node/security_files.cc
  node/image_mounts.cc node/default_registry.cc
  node/key_route.cc common/time_text.cc common/client_security.cc common/profiles.cc
  common/output.cc common/text_escape.cc)
target_compile_definitions(moldau_start PRIVATE MOLDAU_VERSION="${PROJECT_VERSION}")
link_modules(moldau_start PRIVATE
  base config rt wire record security logstate metadata raft controller replica coord storage client
  server survey web node http metrics logformat intake registry_rest io)
target_compile_options(moldau_start PRIVATE -fexceptions)
use_pch(moldau_start cli_pch)

set(csv_sources records/csv_row.cc records/csv_layout.cc records/csv_json.cc records/csv_reader.cc
  records/csv_likeness.cc records/csv_dialect.cc)

# Only what needs no parser, so that the sanitizers' build can do without it.
add_test_binary(moldau_test TIER unit
  SOURCES bench/bench_load_test.cc bench/bench_load.cc
    ${PROJECT_SOURCE_DIR}/src/protocol/client/testing/fake_broker.cc
    records/record_text_test.cc records/record_filter.cc records/record_format.cc
    records/record_json.cc common/text_escape.cc common/output_test.cc common/output.cc
    records/csv_test.cc ${csv_sources}
    group/group_changes_test.cc group/group_changes.cc
    common/time_text_test.cc common/time_text.cc
    sql/result_text_test.cc sql/result_text.cc
    logs/grep_screen_test.cc logs/grep_screen.cc
    group/offsets_file_test.cc group/offsets_file.cc
  DEPS client serde survey logformat sim_runtime)
target_link_libraries(moldau_test PRIVATE dep::re2)

# What turns text into values.
add_test_binary(moldau_rules_test TIER unit
  SOURCES common/profiles_test.cc common/profiles.cc cluster/samples_test.cc cluster/samples.cc
    common/output.cc common/text_escape.cc
    node/settings_file.cc
  DEPS client config metadata survey)

add_fuzzer(moldau_users_text_fuzz
  SOURCES common/users_text_fuzz.cc common/time_text.cc group/offsets_file.cc
    common/text_escape.cc common/output.cc
  DEPS client survey)

add_fuzzer(moldau_csv_fuzz SOURCES records/csv_fuzz.cc ${csv_sources} DEPS base serde)
