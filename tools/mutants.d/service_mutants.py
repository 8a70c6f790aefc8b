"""Mutants of the engine of services. Most are judged by the simulated cluster with services, `cluster sim
--workload services`; the others by the unit tests of src/master/controllers/services. mutants.py explains the fields.
"""

SERVICES = ("services",)
DEPLOYMENTS = ("services/core_test",)
MACHINES = ("services/upkeep_test",)

SIMULATED = [
    ("the minimum of healthy instances is ignored", "src/master/service_rules/rollout.cpp",
     ".stop = without(now.leaving, still_needed),\n"
     "          .stop_ready_max = without(now.staying_ready + now.leaving_ready, least)};",
     ".stop = now.leaving + 0 * still_needed, .stop_ready_max = now.leaving};"),
    ("half of the healthy instances are enough", "src/master/service_rules/rollout.cpp",
     "  return part_of(wanted, settings.healthy_min, true);",
     "  return part_of(wanted, settings.healthy_min / 2, true);"),
    ("a service has two deployments at a time", "src/master/service_rules/record.cpp",
     "    end_deployment(service, end_if_replaced(service), at);\n",
     "    static_cast<void>(end_if_replaced(service));\n"),
    ("a batch is one instance too small", "src/master/service_rules/rollout.cpp",
     "  return std::min(wanted, is_percentage ? part_of(wanted, number, true) : number);",
     "  return std::min(wanted, is_percentage ? part_of(wanted, number, true) : number) - 1;"),
    ("rules scale a service above its maximum", "src/api/rules/scaling_core.cpp",
     "  result.instances = std::clamp(next, settings.instances_min, settings.instances_max);",
     "  result.instances = std::max(next, settings.instances_min);"),
]

TESTED = [
    ("a canary goes on without its operator", "src/master/controllers/services/deployment.cpp",
     "  if (settings.is_manual && deployment.batch == 0) {", "  if (false) {", (), DEPLOYMENTS),
    ("instances move although it does not help", "src/master/controllers/services/balance.cpp",
     "    if (!there || (here && *there >= *here)) continue;\n", "    if (!there) continue;\n",
     (), MACHINES),
]

# The simulated cluster with volumes judges these.
MOVES = [
    ("a volume moves without its last difference", "src/agentlib/volumes/arrivals.cpp",
     "  note.state == State::copying ? fetch(request) : end(volume, {});",
     "  disk_.write_note(volume, {request.move, State::complete}, last(volume));"),
    ("an instance starts while its volumes move", "src/master/jobs/homes.cpp",
     "(move != nullptr && holds_back(*move))", "(move != nullptr && move->step == MoveStep::stopping)"),
    ("an external volume moves away from a task that was given up", "src/master/controllers/services/instance_move.cpp",
     "  if (round_.news.may_have_strays && round_.news.may_have_strays(AgentId(move_.from))) {", "  if (false) {"),
]

MOVE_MACHINE = [
    ("a set is cancelled after its adoption", "move.commits_before_adoption ?", "false ?"),
    ("the last pass begins while a task runs", "owner.stop_tasks() && has_done(turn, Action::fetch_rest)",
     "has_done(turn, Action::fetch_rest)"),
    ("the copy of a dead source is discarded", "!turn.move.has_both_agents || failure_", "failure_"),
    ("the response of an earlier move counts", " || found->second.request != request", ""),
]
TESTED += [(name, "src/api/admin/moves/move_machine.cpp", old, new, (), ("migration/move_machine_test",))
           for name, old, new in MOVE_MACHINE]

MUTANTS = ([(*mutant, (), SERVICES) for mutant in SIMULATED] + [(*mutant, (), ("volumes",)) for mutant in MOVES]
           + TESTED)
