cmake_minimum_required(VERSION 3.25)

# CMake's own default is g++, which cmake/toolchain.cmake refuses.
if(NOT CMAKE_CXX_COMPILER AND "$ENV{CXX}" STREQUAL "")
  find_program(CMAKE_CXX_COMPILER NAMES clang++-19 clang++-20 clang++-21 clang++ REQUIRED)
endif()

project(moldau VERSION 0.22.0 LANGUAGES CXX)

include(cmake/toolchain.cmake)
include(cmake/dependencies.cmake)
include(cmake/modules.cmake)

enable_testing()

# Every folder of src/ with a CMakeLists.txt is a module (docs/modules.md is the table that tools/tidy
# enforces). Order does not matter: modules name each other by target.
file(GLOB module_lists CONFIGURE_DEPENDS RELATIVE ${PROJECT_SOURCE_DIR}
     src/*/CMakeLists.txt src/*/*/CMakeLists.txt src/features/*/*/CMakeLists.txt sim/CMakeLists.txt
     tests/CMakeLists.txt cmd/*/CMakeLists.txt)
foreach(list IN LISTS module_lists)
  cmake_path(GET list PARENT_PATH folder)
  add_subdirectory(${folder})
endforeach()
include(cmake/optimisation.cmake)
include(cmake/shared_headers.cmake)

# cpack packs what is built; it does not build the tests first.
set(CMAKE_SKIP_INSTALL_ALL_DEPENDENCY ON)
add_subdirectory(packaging)

write_test_list()
