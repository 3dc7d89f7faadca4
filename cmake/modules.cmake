# add_module(<name> [PARTS subfolders...] [DEPS modules...] [TEST_DEPS modules...]
#            [PUBLIC_LIBS libs...] [PRIVATE_LIBS libs...]
#            [SOURCES generated files...] [TEST_SOURCES files...] [TIER name] [OWN_FUZZERS])
#
# One module = one folder = one library.
#   library <name>     every *.cc of the folder, of internal/ and of its PARTS, without tests, fuzz
#                      entries and benchmarks
#   <name>_test        every *_test.cc; links only the declared DEPS and TEST_DEPS, and so proves
#                      that the module needs nothing else. Registered with ctest, label TIER
#                      (default: unit)
#   <name>_<x>_fuzz    from each <x>_fuzz.cc (LLVMFuzzerTestOneInput): a fuzzer in the fuzz preset;
#                      in the others a program that replays the files named on its command line.
#                      Under OWN_FUZZERS the list calls add_fuzzer() itself, for targets that need
#                      a few files of a large module
#   <name>_<x>_bench   from each <x>_bench.cc, a plain main() with the module linked; not in `all`
# A module that is named in DEPS but does not exist yet is left out, so that modules can land in any
# order. tools/tidy refuses a name that has no row in docs/modules.md, or that the row of the one
# who names it does not allow.

# A header is included as "module/file.h": every layer and every feature is an include root.
file(GLOB LAYER_FOLDERS ${PROJECT_SOURCE_DIR}/src/*/*/CMakeLists.txt
     ${PROJECT_SOURCE_DIR}/src/features/*/*/CMakeLists.txt)
list(TRANSFORM LAYER_FOLDERS REPLACE "/[^/]+/CMakeLists.txt$" "")
list(REMOVE_DUPLICATES LAYER_FOLDERS)
list(SORT LAYER_FOLDERS)
include_directories(${LAYER_FOLDERS})

function(link_modules target scope)
  foreach(module IN LISTS ARGN)
    target_link_libraries(${target} ${scope} $<TARGET_NAME_IF_EXISTS:${module}>)
  endforeach()
endfunction()

# use_pch(<target> [name from add_pch]): headers that are compiled once for all.
function(use_pch target)
  if(MOLDAU_PCH)
    set(choices std_pch ${ARGN})
    list(GET choices -1 pch)
    target_precompile_headers(${target} REUSE_FROM ${pch})
  endif()
endfunction()

# use_fuzz_pch(<target>): the same, and in the fuzz preset libFuzzer sees which branches an input
# takes in the target. Only what fuzzers are for pays for that.
function(use_fuzz_pch target)
  if(MOLDAU_FUZZ)
    target_compile_options(${target} PRIVATE -fsanitize=fuzzer-no-link)
    use_pch(${target} fuzz_pch)
  else()
    use_pch(${target})
  endif()
endfunction()

# add_pch(<name> [HEADERS beside the standard ones...] [OPTIONS that its users have, too...])
function(add_pch name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "HEADERS;OPTIONS")
  add_library(${name} STATIC ${PROJECT_SOURCE_DIR}/cmake/pch.cc)
  target_precompile_headers(${name} PRIVATE ${PROJECT_SOURCE_DIR}/cmake/std_pch.h ${arg_HEADERS})
  # What nearly all files include. Not where they are compiled one by one, to find what each lacks.
  if(MOLDAU_UNITY)
    target_precompile_headers(${name} PRIVATE
                              <base/bytes.h> <base/ids.h> <base/time.h> <base/trace.h>)
  endif()
  # ccache cannot reuse a precompiled header that carries a time stamp.
  target_compile_options(${name} PRIVATE ${arg_OPTIONS} "SHELL:-Xclang -fno-pch-timestamp")
endfunction()

# clang refuses a precompiled header of another level of optimisation, though the level changes only
# what glibc and libstdc++ offer for inlining. Ninja and tools/build.sh keep the header up to date.
set(ANY_LEVEL_OF_PCH -Xclang=-fno-validate-pch)

# For a test's own code. What it does with pointers is not under test, and checking each use of one
# is an eighth of the time to compile it; AddressSanitizer still sees every access.
set(TEST_CODE_OPTIONS -O0 -fno-sanitize=alignment,pointer-overflow)
if(CMAKE_BUILD_TYPE STREQUAL "RelWithDebInfo")
  list(APPEND TEST_CODE_OPTIONS -g0) # A failed expectation names its line by itself.
endif()

# leave_unoptimised(<program> modules...): its own code, not that of the modules which it links.
# Of a template that both instantiate the linker keeps the first copy, so the modules come first.
function(leave_unoptimised program)
  target_compile_options(${program} PRIVATE ${TEST_CODE_OPTIONS})
  use_pch(${program} test_pch)
  set(archives "")
  foreach(module IN LISTS ARGN)
    list(APPEND archives $<TARGET_FILE:${module}>)
  endforeach()
  target_link_options(${program} PRIVATE
                      LINKER:--whole-archive ${archives} LINKER:--no-whole-archive)
endfunction()

# The target tier_<tier> builds the binary, and tests.list names it.
function(add_to_tier tier binary arguments)
  if(NOT TARGET tier_${tier})
    add_custom_target(tier_${tier})
  endif()
  add_dependencies(tier_${tier} ${binary})
  set_property(GLOBAL APPEND PROPERTY MOLDAU_TESTS "${tier} ${binary} ${arguments}")
endfunction()

# add_test_binary(<name> TIER <tier> SOURCES files... [DEPS modules...] [LIBS libs...]
#                 [ARGS arguments...] [OPTIMISED])
#
# A test's own code mostly runs once, and is not optimised: that halves the time to compile it. What
# it tests is compiled as the preset says. OPTIMISED is for tests whose own code runs for long, or
# whose SOURCES replace objects of a module.
function(add_test_binary name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "OPTIMISED" "TIER" "SOURCES;DEPS;LIBS;ARGS")
  add_executable(${name} ${arg_SOURCES})
  link_modules(${name} PRIVATE ${arg_DEPS})
  target_link_libraries(${name} PRIVATE ${arg_LIBS} dep::gtest_main)
  target_include_directories(${name} PRIVATE ${PROJECT_SOURCE_DIR}/src ${PROJECT_SOURCE_DIR})
  if(arg_OPTIMISED)
    use_pch(${name})
  else()
    leave_unoptimised(${name} ${arg_DEPS})
  endif()
  add_test(NAME ${name} COMMAND ${name} ${arg_ARGS})
  set_tests_properties(${name} PROPERTIES LABELS ${arg_TIER})
  add_to_tier(${arg_TIER} ${name} "${arg_ARGS}")
endfunction()

# compile_apart(<target> <name> files...): in a unity build these files of the target are one
# object, with no others in it; a program that compiles all of them again replaces it.
function(compile_apart target name)
  if(NOT MOLDAU_UNITY)
    return()
  endif()
  get_target_property(sources ${target} SOURCES)
  get_target_property(folder ${target} BINARY_DIR)
  set(unit ${folder}/${name}.cc)
  set(text "")
  foreach(file IN LISTS ARGN)
    cmake_path(ABSOLUTE_PATH file)
    list(REMOVE_ITEM sources ${file})
    # It may have to be generated first.
    set_property(SOURCE ${unit} TARGET_DIRECTORY ${target} APPEND PROPERTY OBJECT_DEPENDS ${file})
    cmake_path(RELATIVE_PATH file BASE_DIRECTORY ${PROJECT_SOURCE_DIR})
    string(APPEND text "#include \"${file}\"\n")
  endforeach()
  file(CONFIGURE OUTPUT ${unit} CONTENT "${text}")
  set_property(TARGET ${target} PROPERTY SOURCES ${sources} ${unit})
  set_property(SOURCE ${unit} TARGET_DIRECTORY ${target} PROPERTY SKIP_UNITY_BUILD_INCLUSION ON)
endfunction()

# plant_for_sim(<module> files...): these files ask base::planted(), and sim_planted_test compiles
# them again. The sanitizers' trees have no such test: its worlds would take minutes there.
function(plant_for_sim module)
  if(NOT MOLDAU_SANITIZE)
    compile_apart(${module} planted ${ARGN})
  endif()
endfunction()

# Files of this folder and of some subfolders that end in `suffix`.
function(glob_parts result suffix)
  set(patterns *${suffix})
  foreach(part IN LISTS ARGN)
    list(APPEND patterns ${part}/*${suffix})
  endforeach()
  file(GLOB found CONFIGURE_DEPENDS ${patterns})
  set(${result} ${found} PARENT_SCOPE)
endfunction()

function(add_module name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "OWN_FUZZERS" "TIER"
                        "PARTS;DEPS;PUBLIC_LIBS;PRIVATE_LIBS;TEST_DEPS;SOURCES;TEST_SOURCES")
  if(NOT arg_TIER)
    set(arg_TIER unit)
  endif()
  glob_parts(sources ".cc" internal ${arg_PARTS})
  glob_parts(headers ".h" ${arg_PARTS})
  glob_parts(tests "_test.cc" internal ${arg_PARTS})
  glob_parts(fuzzers "_fuzz.cc" internal ${arg_PARTS})
  glob_parts(benchmarks "_bench.cc" internal ${arg_PARTS})
  list(REMOVE_ITEM sources "" ${tests} ${fuzzers} ${benchmarks})
  list(APPEND sources ${arg_SOURCES})

  if(sources)
    set(scope PUBLIC)
    add_library(${name} STATIC ${sources})
    set_property(GLOBAL APPEND PROPERTY MOLDAU_MODULES ${name})
    set_property(TARGET ${name} PROPERTY MOLDAU_DEPS ${arg_DEPS})
    if(fuzzers AND NOT arg_OWN_FUZZERS)
      use_fuzz_pch(${name})
    else()
      use_pch(${name})
    endif()
    if(MOLDAU_FUZZ)
      target_compile_options(${name} PRIVATE -w) # The release tree warns of the same files.
    endif()
    target_link_libraries(${name} PRIVATE ${arg_PRIVATE_LIBS})
  else()
    set(scope INTERFACE)
    add_library(${name} INTERFACE)
    target_link_libraries(${name} INTERFACE ${arg_PRIVATE_LIBS})
  endif()
  cmake_path(GET CMAKE_CURRENT_SOURCE_DIR PARENT_PATH root)
  target_sources(${name} PUBLIC FILE_SET HEADERS BASE_DIRS ${root}
                 FILES ${headers})
  target_include_directories(${name} ${scope} ${PROJECT_SOURCE_DIR}/src ${PROJECT_SOURCE_DIR}
                             ${PROJECT_BINARY_DIR}/generated)
  target_link_libraries(${name} ${scope} ${arg_PUBLIC_LIBS})
  link_modules(${name} ${scope} ${arg_DEPS})

  list(APPEND tests ${arg_TEST_SOURCES})
  if(tests)
    add_test_binary(${name}_test TIER ${arg_TIER} SOURCES ${tests} DEPS ${name} ${arg_TEST_DEPS})
  endif()
  if(NOT arg_OWN_FUZZERS)
    foreach(source IN LISTS fuzzers)
      cmake_path(GET source STEM stem)
      add_fuzzer(${name}_${stem} SOURCES ${source} DEPS ${name})
    endforeach()
  endif()
  add_benchmarks(${name} ${benchmarks})
endfunction()

# add_fuzzer(<name> SOURCES files... DEPS modules...)
# Those of src/protocol have a tier of their own, which needs no module of a higher layer.
function(add_fuzzer target)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "SOURCES;DEPS")
  if(MOLDAU_FUZZ)
    add_executable(${target} ${arg_SOURCES})
    target_link_options(${target} PRIVATE -fsanitize=fuzzer)
    set(protocol ${PROJECT_SOURCE_DIR}/src/protocol)
    cmake_path(IS_PREFIX protocol ${CMAKE_CURRENT_SOURCE_DIR} is_of_protocol)
    if(is_of_protocol)
      add_to_tier(protocol_fuzz ${target} "")
    else()
      add_to_tier(fuzz ${target} "")
    endif()
  else()
    add_executable(${target} ${arg_SOURCES} ${PROJECT_SOURCE_DIR}/cmake/fuzz_replay.cc)
  endif()
  target_include_directories(${target} PRIVATE ${PROJECT_SOURCE_DIR}/src ${PROJECT_SOURCE_DIR})
  link_modules(${target} PRIVATE ${arg_DEPS})
  use_fuzz_pch(${target})
endfunction()

function(add_benchmarks module)
  foreach(source IN LISTS ARGN)
    cmake_path(GET source STEM stem)
    add_executable(${module}_${stem} EXCLUDE_FROM_ALL ${source})
    target_link_libraries(${module}_${stem} PRIVATE ${module})
    use_pch(${module}_${stem})
  endforeach()
endfunction()

# tests.list in the build folder: "tier binary arguments", one a line. tests/runner/ reads it.
function(write_test_list)
  get_property(tests GLOBAL PROPERTY MOLDAU_TESTS)
  list(SORT tests)
  list(JOIN tests "\n" text)
  file(WRITE ${PROJECT_BINARY_DIR}/tests.list "${text}\n")
endfunction()

if(MOLDAU_PCH)
  add_pch(std_pch)
  add_pch(test_pch HEADERS <gtest/gtest.h> OPTIONS ${TEST_CODE_OPTIONS})
  if(MOLDAU_FUZZ)
    add_pch(fuzz_pch OPTIONS -fsanitize=fuzzer-no-link)
  endif()
  target_link_libraries(test_pch PRIVATE dep::gtest_main)
endif()
