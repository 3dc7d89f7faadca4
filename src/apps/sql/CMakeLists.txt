add_module(sql DEPS base config rt wire record client PRIVATE_LIBS dep::sqlite OWN_FUZZERS)
add_fuzzer(sql_json_field_fuzz
  SOURCES internal/json_field_fuzz.cc internal/json_field.cc internal/database.cc DEPS base)
target_link_libraries(sql_json_field_fuzz PRIVATE dep::sqlite)
