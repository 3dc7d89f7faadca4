# The release optimises lightly, which saves a third of a unit's time (decision 7). What a record or
# a benchmarked request passes is named at the end of this file, and is optimised in full.
if(NOT CMAKE_BUILD_TYPE STREQUAL "RelWithDebInfo" OR NOT MOLDAU_UNITY)
  return()
endif()

# With so little inlining, a stack trace names its functions without line tables.
set(LIGHT_OPTIONS -O1 -g0 -mllvm=-inline-threshold=10 -mllvm=-inlinehint-threshold=10)
# Cold code saves a further third, and runs up to ten times as long. So it is only code that a
# person waits for, and none that a broker or the simulator needs.
set(COLD_OPTIONS -O0 -g0 ${ANY_LEVEL_OF_PCH})
set(cold_targets moldau sql web)
get_property(modules GLOBAL PROPERTY MOLDAU_MODULES)
set(optimised_targets "")

# For the files of this target that are not optimised in full.
function(lower_options result target)
  if(target IN_LIST cold_targets)
    set(${result} ${COLD_OPTIONS} PARENT_SCOPE)
  else()
    set(${result} ${LIGHT_OPTIONS} PARENT_SCOPE)
  endif()
endfunction()

# optimise(targets...): all of their files.
function(optimise)
  list(APPEND optimised_targets ${ARGN})
  return(PROPAGATE optimised_targets)
endfunction()

# optimise_only(<target> patterns...): a pattern is a regular expression for the end of a path,
# without ".cc". The other files of the target's unity build move into light units, while those of
# compile_apart() stay optimised. A further unit costs more than a few light files save.
function(optimise_only target)
  if(NOT TARGET ${target}) # The folder of a feature may be deleted.
    return()
  endif()
  get_target_property(sources ${target} SOURCES)
  list(FILTER sources INCLUDE REGEX "\\.cc$")
  foreach(pattern IN LISTS ARGN)
    set(before "${sources}")
    list(FILTER sources EXCLUDE REGEX "/${pattern}\\.cc$")
    if(sources STREQUAL before)
      message(FATAL_ERROR "${target} has no file ${pattern}.cc: name the file that took its place")
    endif()
  endforeach()
  set(light "")
  foreach(file IN LISTS sources)
    get_source_file_property(is_apart ${file} TARGET_DIRECTORY ${target} SKIP_UNITY_BUILD_INCLUSION)
    if(NOT is_apart)
      list(APPEND light ${file})
    endif()
  endforeach()
  get_target_property(batch_size ${target} UNITY_BUILD_BATCH_SIZE)
  lower_options(options ${target})
  get_target_property(folder ${target} BINARY_DIR)
  set(index 0)
  while(light)
    list(SUBLIST light 0 ${batch_size} batch)
    list(REMOVE_ITEM light ${batch})
    compile_apart(${target} light_${index} ${batch})
    set_property(SOURCE ${folder}/light_${index}.cc TARGET_DIRECTORY ${target}
                 PROPERTY COMPILE_OPTIONS ${options})
    math(EXPR index "${index} + 1")
  endwhile()
  optimise(${target})
  return(PROPAGATE optimised_targets)
endfunction()

optimise(base pattern rt io sim_runtime)
optimise(record security metadata schema_client)
optimise_only(wire "(produce|fetch|metadata|offset_commit)_(request|response)"
              "(request|response)_header" "offset_commit_(key|value)" partition_record aborted_txn
              "transaction_log_(key|value)")
optimise_only(client channel cluster partitioner "producer[a-z_]*" "consumer[a-z_]*")
optimise_only(serde framing errors json "[a-z_]*schema" model "(de|en)code" branches logical views
              resolution defaults lookahead regex validator builtin encoding indexes later_names
              "message_[a-z_]+")
optimise(logstate storage objects sim_bucket)
optimise(peers server tunnel)
optimise(balance)
optimise(replica replication txn coordinator link_state)
optimise_only(coord "group_[a-z]+" "(live_)?groups" shard appends record durable_state sequel upkeep
              idle_times offset_fetch_forms response_error assignors subscription target topics_hash
              utf16 "consumer_(group|heartbeat|record|step)" "share_[a-z_]+")
optimise_only(apis "records/[a-z_]+" "(api|api_context|serve|served_apis)" activity metadata
              on_partition standard_authorizer txn_verifier)
optimise(gateway lookup key_lookup share share_leader tier tiering link_verify)
optimise_only(links batches pull_session producer_view)
optimise_only(linker puller)
optimise_only(registry_host "produce_[a-z]+" known_schemas schema_cache)
optimise_only(tier_host loop_tier tiered_partitions)
optimise(edge http intake logformat)
optimise_only(sql blocking_client cluster_source continuous query row arithmetic copied_headers
              database decimal decoding digits distinct_lists comparisons "[a-z_]*functions" instant
              "json_[a-z]+" local_copy log_watch output statistics "(virtual_)?table" transactor
              typed probes counted_time)
optimise_only(web record_scan shown_record)
optimise_only(sim "[a-z_]*ledger" "workload[a-z_]*" keyed_load replica_watch)
optimise_only(moldau bench_load "(produce|consume)_run" "record_[a-z]+" line_input output_stream
              "log_(lines|search)" dump_batches result_text text_escape output failed_records
              "csv_(dialect|json|reader|row)" decoded_lines schema_encoding
              grep_screen)

# Of a template that several units instantiate, the linker keeps the first copy. The optimised
# objects therefore stand first, then the light ones. The archives contribute only cold units.
set(light_objects "")
foreach(module IN LISTS modules)
  target_link_libraries(moldau PRIVATE ${module})
  set(objects $<TARGET_OBJECTS:${module}>)
  if(module IN_LIST optimised_targets)
    target_link_options(moldau PRIVATE "$<FILTER:${objects},EXCLUDE,/light_[0-9]+>")
    set(objects "$<FILTER:${objects},INCLUDE,/light_[0-9]+>")
  else()
    lower_options(options ${module})
    target_compile_options(${module} PRIVATE ${options})
  endif()
  if(NOT module IN_LIST cold_targets)
    list(APPEND light_objects "${objects}")
  endif()
endforeach()
target_link_options(moldau PRIVATE ${light_objects})
