file(GLOB sources CONFIGURE_DEPENDS *.cc)
list(FILTER sources EXCLUDE REGEX "_test\\.cc$")
add_executable(differential EXCLUDE_FROM_ALL ${sources})
target_include_directories(differential PRIVATE ${PROJECT_SOURCE_DIR})
link_modules(differential PRIVATE base rt wire record io)
leave_unoptimised(differential wire io)
# What fails a run, without a broker.
add_test_binary(differential_test TIER unit SOURCES report_test.cc report.cc fields.cc
                DEPS base wire record)
