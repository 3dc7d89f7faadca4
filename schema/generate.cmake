# Generates the wire module's C++ into <build>/generated/wire when schemas or generator change.
# Sets WIRE_SOURCES (to compile) and WIRE_HEADERS. Files that come out the same keep their time, so
# that one changed schema recompiles only what includes it.

find_package(Python3 3.9 REQUIRED COMPONENTS Interpreter)

set(schema_dir ${PROJECT_SOURCE_DIR}/schema)
set(wire_dir ${PROJECT_BINARY_DIR}/generated/wire)
# ccache spells an include path differently while it does not exist, and would then miss.
file(MAKE_DIRECTORY ${wire_dir})
file(GLOB_RECURSE schemas CONFIGURE_DEPENDS ${schema_dir}/*.schema)
file(GLOB tag_files CONFIGURE_DEPENDS ${schema_dir}/own/tags/*.tags)
file(GLOB generator CONFIGURE_DEPENDS ${schema_dir}/generate.py ${schema_dir}/generator/*.py)

set(WIRE_SOURCES ${wire_dir}/registry_table.cc ${wire_dir}/metadata_record.cc)
set(WIRE_HEADERS ${wire_dir}/api_key.h ${wire_dir}/metadata_record.h)
set(wire_test_headers ${wire_dir}/fields/all.h)
foreach(schema IN LISTS schemas)
  cmake_path(GET schema STEM stem)
  list(APPEND WIRE_SOURCES ${wire_dir}/${stem}.cc)
  list(APPEND WIRE_HEADERS ${wire_dir}/${stem}.h)
  list(APPEND wire_test_headers ${wire_dir}/fields/${stem}.h)
endforeach()
list(APPEND WIRE_SOURCES ${wire_dir}/tag_codecs.cc ${wire_dir}/tag_table.cc)
foreach(tag_file IN LISTS tag_files)
  cmake_path(GET tag_file STEM subject)
  list(APPEND WIRE_HEADERS ${wire_dir}/${subject}_tags.h)
endforeach()
add_custom_command(
  OUTPUT ${WIRE_SOURCES} ${WIRE_HEADERS} ${wire_test_headers}
  COMMAND ${Python3_EXECUTABLE} ${schema_dir}/generate.py --schemas ${schema_dir}
          --out ${PROJECT_BINARY_DIR}/generated
  DEPENDS ${schemas} ${tag_files} ${generator}
  COMMENT "Generating the wire codecs"
  VERBATIM)
