# example_test(NAME "what it shows" PROGRAM...) runs test_NAME.py with the paths of the programs, if they are built.
function(example_test name shows)
  foreach(program IN LISTS ARGN)
    if(NOT TARGET ${program})
      return()
    endif()
    list(APPEND paths $<TARGET_FILE:${program}>)
  endforeach()
  add_test(NAME "examples: ${shows}" COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py ${paths})
  set_tests_properties("examples: ${shows}" PROPERTIES TIMEOUT 600
    ENVIRONMENT "PYTHONDONTWRITEBYTECODE=1;PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/system")
endfunction()

example_test(hello_log "three copies of hello_log show the same lines in the same order" hello_log)
example_test(calls "a call is waited for, calls back or suspends, and can be cancelled" calls)
example_test(state_machines "state machines agree on every copy and survive the loss of one"
  counter kv_server existing_program)
example_test(tickets "each proposal gets its own result while copies are killed" tickets)
example_test(sqlite_shards "a shard of SQLite moves under writes while leaders are killed" sqlite_shards)
example_test(recipes "copies elect, coordinate, find each other, and share configuration and work"
  elect config_map discovery coordination shards)
example_test(quotas "two teams share three machines within their quotas" quotas)
example_test(node "copies of a program form a cluster by themselves and count together" node)
example_test(keys "keys are changed together, watched, and deleted with their lease" keys)
example_test(shards_c "copies of a C program form a cluster and take over from a killed one" shards_c)
example_test(many_logs "many logs in one program keep their states apart, also over a restart" many_logs)
example_test(simulated "correct code passes simulated seeds, and wrong code fails" simulated_bank simulated_lock simulated_scheduler)
example_test(peercache "a build cache loses no write when copies are killed, and serves a compiler" peercache)
example_test(wordcount "the demo counts words correctly while two copies are killed" wordcount)
example_test(guest "programs that are no members share keys that the masters store" guest cluster_program)
if(NOT CLUSTER_SANITIZE)  # redis is built without sanitizers.
  example_test(existing_server "what redis has answered survives the death of any copy" existing_server)
endif()
if(TARGET cluster_supervisor)
  example_test(reel "a film is made though the leader is killed, and no piece is made twice" reel)
  example_test(workers "a task starts its own workers with its identity" workers cluster_program)
  example_test(tasks "tasks that a program runs for itself outlive it" tasks)
  example_test(scheduler "a framework runs a command on the offers of a cluster" scheduler cluster_program)
  example_test(executor "an executor's tasks go on while its agent is killed and restarted"
               executor cluster_program)
  # The scaler is a script, which is no target.
  add_test(NAME "examples: agents are started for waiting tasks and stopped when they are idle"
           COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/test_cluster_scaler.py
                   $<TARGET_FILE:cluster_program>
                   ${PROJECT_SOURCE_DIR}/examples/cluster_scaler/cluster_scaler.py)
  set_tests_properties("examples: agents are started for waiting tasks and stopped when they are idle"
    PROPERTIES TIMEOUT 300
    ENVIRONMENT "PYTHONDONTWRITEBYTECODE=1;PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/system")
  example_test(agent_extensions "a program extends its agent: files, output, devices, and how tasks run"
               agent_extensions agent_launcher)
endif()
