# The command line parser throws: its users alone are compiled with exceptions.
if(MOLDAU_PCH)
  add_pch(cli_pch HEADERS <CLI/CLI.hpp> OPTIONS -fexceptions)
endif()

file(GLOB sources CONFIGURE_DEPENDS *.cc)
list(FILTER sources EXCLUDE REGEX "_test\\.cc$")
add_executable(moldau ${sources})
# At once in every tree: the command line parser, a header, costs more than all of these files.
set_target_properties(moldau PROPERTIES UNITY_BUILD ON)
target_compile_definitions(moldau PRIVATE MOLDAU_VERSION="${PROJECT_VERSION}")
link_modules(moldau PRIVATE
  base config rt wire record security logstate metadata raft controller replica coord storage client
  broker console io sim)
target_compile_options(moldau PRIVATE -fexceptions)
use_pch(moldau cli_pch)

add_executable(moldau_start EXCLUDE_FROM_ALL testing/start_only.cc start.cc node_options.cc)
target_compile_definitions(moldau_start PRIVATE MOLDAU_VERSION="${PROJECT_VERSION}")
link_modules(moldau_start PRIVATE
  base config rt wire record security logstate metadata raft controller replica coord storage client
  broker console io)
target_compile_options(moldau_start PRIVATE -fexceptions)
use_pch(moldau_start cli_pch)

# Only what needs no parser, so that the sanitizers' build can do without it.
add_test_binary(moldau_test TIER unit
  SOURCES bench_load_test.cc bench_load.cc ${PROJECT_SOURCE_DIR}/src/client/testing/fake_broker.cc
    record_text_test.cc record_filter.cc record_format.cc record_json.cc text_escape.cc
    output_test.cc output.cc group_changes_test.cc group_changes.cc group_lag_test.cc group_lag.cc
  DEPS client sim_runtime)

# Rules of `check`, and what else turns text into values.
add_test_binary(moldau_rules_test TIER unit
  SOURCES profiles_test.cc profiles.cc samples_test.cc samples.cc units_test.cc units.cc
    settings_rules_test.cc settings_rules.cc file_rules.cc finding.cc
    cluster_rules_test.cc cluster_rules.cc topic_rules.cc cluster_facts.cc output.cc
  DEPS client config metadata)
