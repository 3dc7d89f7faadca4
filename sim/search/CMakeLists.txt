add_test_binary(link_search_test TIER search OPTIMISED
  SOURCES brokers.cc images.cc moves.cc search.cc search_test.cc
  DEPS controller linker)
# Nearly all of its time is spent in the modules that it links.
if(CMAKE_BUILD_TYPE STREQUAL "RelWithDebInfo")
  target_compile_options(link_search_test PRIVATE -O1 -g0)
endif()
