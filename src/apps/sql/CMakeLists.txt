add_module(sql DEPS base pattern config rt wire record serde client schema_client
           PRIVATE_LIBS dep::sqlite OWN_FUZZERS)
add_fuzzer(sql_json_field_fuzz
  SOURCES internal/json_field_fuzz.cc internal/json_field.cc internal/json_tables.cc
          internal/json_edit.cc internal/json_walk.cc internal/functions.cc internal/database.cc
          internal/edited_paths.cc
          internal/typed.cc internal/comparisons.cc internal/terms.cc internal/digits.cc
          internal/instant.cc internal/counted_time.cc row.cc
          ${PROJECT_SOURCE_DIR}/src/protocol/serde/framing.cc
  DEPS base record)
target_link_libraries(sql_json_field_fuzz PRIVATE dep::sqlite)
add_fuzzer(sql_query_text_fuzz
  SOURCES internal/query_text_fuzz.cc internal/rewrite.cc internal/rewrite_tables.cc
          internal/rewrite_terms.cc internal/terms.cc internal/term_calls.cc internal/tokens.cc
          internal/parser.cc internal/syntax.cc internal/query_checks.cc internal/null_order.cc
          internal/functions.cc internal/database.cc internal/typed.cc internal/digits.cc
          internal/comparisons.cc internal/instant.cc internal/counted_time.cc row.cc
  DEPS base record)
target_link_libraries(sql_query_text_fuzz PRIVATE dep::sqlite)
