# The controller's files with planted bugs are compiled again, as in sim/planted.
set(controller ${PROJECT_SOURCE_DIR}/src/kraft/controller/internal)
add_test_binary(commit_search_test TIER search OPTIMISED
  SOURCES decisions.cc search.cc search_test.cc
          ${controller}/eligible_leaders.cc ${controller}/partition_change.cc
          ${controller}/reassignments.cc ${controller}/residency_rules.cc
  DEPS controller replica replication)
target_compile_definitions(commit_search_test PRIVATE MOLDAU_PLANTED_BUGS)
if(CMAKE_BUILD_TYPE STREQUAL "RelWithDebInfo")
  target_compile_options(commit_search_test PRIVATE -O1 -g0)
endif()
