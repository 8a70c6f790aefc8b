"""Mutants of masters, agents, the allocator, jobs and the frameworks' client. Their judge is the
simulated cluster with tasks, `cluster sim --workload tasks`, where none is given. mutants.py
explains the fields.
"""

TASKS = ("tasks",)

MASTER = [
    ("the resources of every third ended task leak", "src/master/parts/tasks.cpp",
     "  parts_.allocator.recover(key.framework, event.agent, event.resources, Time::min(), event.account);\n",
     "  if (parts_.counters.tasks_ended % 3 != 2)\n"
     "    parts_.allocator.recover(key.framework, event.agent, event.resources, Time::min(), event.account);\n"),
    ("the resources of a refused launch leak", "src/master/parts/tasks.cpp",
     "  parts_.allocator.recover(key.framework, task->agent, task->resources, Time::min(),\n"
     "                           launches_.at(task->agent).at(key).account);\n", ""),
    ("a registration that arrives late replaces a later one", "src/master/parts/sessions.cpp",
     "  if (sessions_.at(id).number >= newest) return false;\n",
     "  if (sessions_.at(id).number > 0 || newest == 0) return false;\n",
     (), ("master/agents_test",)),
    ("a framework that is taken over counts as away", "src/master/parts/frameworks.cpp",
     "    disconnect(at, framework, effects);\n", "    on_away(at, framework, effects);\n",
     (), ("master/frameworks_test",)),
    ("launches that failed on a full disk count for ever", "src/master/parts/agent_health.cpp",
     "  failures_ = std::min(failures_, 1u);\n", "",
     (), ("master/health_test",)),
    ("a launch of an earlier leader is not charged", "src/master/parts/tasks.cpp",
     "    parts_.allocator.charge(key.framework, event.agent, event.resources, event.account);\n",
     "",
     (), ("master/tasks_test",)),
    ("an agent may forget a task before its end is committed", "src/master/parts/tasks.cpp",
     "    if (std::exchange(task.end_proposed, true)) return;\n",
     "    effects.send(session, acknowledgement);\n"
     "    if (std::exchange(task.end_proposed, true)) return;\n"),
    ("an agent is told to run a task before its launch is committed", "src/master/parts/tasks.cpp",
     "  record.launched_at = at.wall;\n",
     "  record.launched_at = at.wall;\n"
     "  if (const SessionId session = parts_.agents.session_of(record.agent)) {\n"
     "    effects.send(session, wire::AgentMessage(wire::RunTask{record.key.framework,\n"
     "                                                           record.key.task, record.spec}));\n"
     "  }\n"),
    ("a framework is not told of an end", "src/master/parts/tasks.cpp",
     "  parts_.frameworks.queue_update(key, std::move(status), effects);\n}", "}"),
    ("a returning agent is not told to kill a task that was given up", "src/master/parts/tasks.cpp",
     "      effects.send(session, wire::AgentMessage(wire::KillAgentTask{framework, said.task}));\n",
     ""),
    ("a new leader does not repeat the ends of earlier terms", "src/master/parts/frameworks.cpp",
     "  if (!std::exchange(link.is_caught_up, true)) {", "  if (false) {"),
    ("an update that was not acknowledged is not sent again", "src/master/parts/frameworks.cpp",
     "    stream.rewind();\n    send_next(TaskKey{id, task}, stream, effects);\n",
     "    send_next(TaskKey{id, task}, stream, effects);\n",
     (), ("master/tasks_test",)),
    ("a returning agent is not told to run a task that it does not know", "src/master/parts/tasks.cpp",
     "      send_task(at, parts_, *record, is_reported[i], effects);\n", ""),
    ("offers of a lost agent stay valid", "src/master/parts/agents.cpp",
     "  parts_.offers.rescind_of(at, id, effects);\n  parts_.allocator.remove_agent(id);\n",
     "  parts_.allocator.remove_agent(id);\n",
     (), ("master/frameworks_test",)),
    ("an offer can be accepted twice", "src/master/parts/offers.cpp",
     "    taken.push_back(*outstanding_.take(id));\n", "    taken.push_back(*offer);\n"),
]

AGENT = [
    ("an agent registers with what it has not stored", "src/agentlib/tasks_queries.cpp",
     " || !task.is_stored", "",
     (), ("agentlib/core_test",)),
    ("a task is started before it is written", "src/agentlib/tasks.cpp",
     "  effects.then.push_back(\n      Launch{", "  effects.now.push_back(\n      Launch{"),
    ("an agent forgets its tasks when it restarts", "src/agentlib/core.cpp",
     "options_.features, std::move(recovered), options_.directory),",
     "options_.features, {}, options_.directory),"),
    ("an agent launches a known task again when it is told to", "src/agentlib/tasks.cpp",
     "    told.push_back({.framework = key.framework, .status = known->second.row.status});\n"
     "    return;\n  }\n  if (!is_safe(key) || is_hosts(key)) {",
     "    effects.then.push_back(Launch{.key = key, .spec = run.spec});\n"
     "    return;\n  }\n  if (!is_safe(key) || is_hosts(key)) {",
     (), ("agentlib/core_test",)),
    ("an agent forgets an end before it is acknowledged", "src/agentlib/tasks.cpp",
     "  if (!is_terminal(task.row.status.state) || task.acknowledged < task.row.status.sequence) return;",
     "  if (!is_terminal(task.row.status.state)) return;"),
    ("an agent does not repeat what was not acknowledged", "src/agentlib/core.cpp",
     "    tell_masters(at.now, tasks_.unacknowledged(false), effects);\n  }\n", "  }\n",
     (), ("agentlib/core_test",)),
    ("a restarted agent does not go on killing", "src/agentlib/core.cpp",
     "  if (!std::exchange(has_resumed_, true)) tasks_.resume_kills(at.now, effects);\n", ""),
    ("an agent that was declared gone keeps its tasks", "src/agentlib/core.cpp",
     "  if (refused.error.code == Errc::closed) {", "  if (false) {"),
    ("a task that ignores SIGTERM is never killed", "src/agentlib/tasks.cpp",
     "      effects.then.push_back(Destroy{.key = key});\n", ""),
]

OTHERS = [
    ("the allocator offers what is in use", "src/allocator/holdings.cpp",
     "  subtract(agent.free.scalars, bag.scalars);\n", ""),
    ("the allocator keeps half of what is returned", "src/allocator/holdings.cpp",
     "  add(agent.free.scalars, back.scalars);\n",
     "  if (counters_.grants % 2 == 0) add(agent.free.scalars, back.scalars);\n"),
    ("a framework's share still contains what it returned", "src/allocator/holdings.cpp",
     "    change(framework.own, amounts);\n",
     "    if (change != subtract) change(framework.own, amounts);\n"),
    ("an eviction takes what a role is guaranteed", "src/master/jobs/eviction_search.cpp",
     "  return allocator_.can_spare(role, less, to);\n", "  return true;\n",
     (), ("jobs/eviction_test",)),
    ("a stage stays starved through a round that passes it over", "src/master/jobs/placement.cpp",
     ".were_starved = std::exchange(starved_, {})", ".were_starved = {}",
     (), ("jobs/services_test",)),
    ("a part of a gang starts alone", "src/master/jobs/placement.cpp",
     "      for (const Place& one : places) give_back(one, round);\n",
     "      if (!places.empty()) break;\n",
     (), ("jobs/eviction_test",)),
    ("a role's limit is not named to those who wait for it", "src/master/jobs/placement.cpp",
     "  if (refusal && !refusal->is_of_agent) {\n", "  if (false) {\n",
     (), ("jobs/eviction_test",)),
    ("a framework is shown an update again", "src/api/scheduler/client_calls.cpp",
     "  if (known) {\n", "  if (false) {\n"),
    ("a framework does not ask about launches that may not have arrived",
     "src/api/scheduler/client_core.cpp",
     "  reconcile_due_.insert(launching_.begin(), launching_.end());\n", "",
     (), ("scheduler/client_core_test",)),
    ("an update that an executor makes while it subscribes is lost", "src/agentlib/executor_client/core.cpp",
     "  last_in_subscription_ = last_update_;\n", "  last_in_subscription_ = UINT64_MAX;\n",
     (), ("executor/core_test",)),
    ("the data of an end is lost before format 8", "src/master/parts/tasks.cpp",
     "      ends_with_data_[key] = status;\n", "", (), ("master/secrets_test",)),
    ("a new leader waits with the first comparison", "src/registry/digests/digest_watch.cpp",
     "    alarm_->set(host_.now());\n", "", (), ("node/first_comparison_test",)),
    ("resources that change during a registration are not told", "src/agentlib/core.cpp",
     "  has_new_description_ = true;\n", "", (), ("agentlib/core_test",)),
    ("a kill is lost with its connection", "src/api/scheduler/client_core.cpp",
     "  for (const TaskId& task : kills_) effects.now.emplace_back(Send{wire::Kill{task}});\n", ""),
]

MUTANTS = [mutant if len(mutant) > 4 else (*mutant, (), TASKS)
           for mutant in MASTER + AGENT + OTHERS]
