// Lists the commands in the order of `cluster --help`.
#include "cli.hpp"

namespace cluster::app {

// Declares the function that adds a command, and calls it. So a new command needs one line here.
#define ADD(command)              \
  void add_##command(CliCommand); \
  if (only.empty() || only == #command) add_##command(program)

void add_commands(CliCommand program, std::string_view only) {
  program.footer(
      "Quick start:\n"
      "  cluster up                                 # three masters and an agent, on this "
      "machine\n"
      "  cluster status\n"
      "  cluster run --instances 5 -- sh -c 'echo hello from $CLUSTER_INDEX'\n"
      "  cluster deploy web.toml                    # `cluster submit --help` shows a job file\n"
      "  cluster tasks\n"
      "  cluster down\n\n"
      "Jobs, services and other objects share verbs: `cluster jobs list`, `show NAME`, `remove "
      "NAME`.\n"
      "`cluster COMMAND --help` has examples for each command.\n"
      "Exit codes: 0 done, 1 failed, 2 wrong usage. `run`, `wait`, `lock` and `elect` exit with\n"
      "the code of their command.");
  program.group("Every day");
  ADD(up);
  ADD(down);
  ADD(status);
  ADD(run);
  ADD(submit);
  ADD(deploy);
  ADD(projects);
  ADD(services);
  ADD(jobs);
  ADD(tasks);
  ADD(logs);
  ADD(exec);
  ADD(kill);
  ADD(why);
  ADD(log_in);
  ADD(ui);
  ADD(secrets);
  ADD(volumes);
  ADD(import);
  program.group("Batch jobs");
  ADD(job);
  ADD(wait);
  ADD(retry);
  ADD(result);
  ADD(outputs);
  ADD(schedules);
  program.group("Changing a service");
  ADD(plan);
  ADD(service_changes);
  program.group("Operating a cluster");
  ADD(create);
  ADD(join);
  ADD(leave);
  ADD(context);
  ADD(init);
  ADD(master);
  ADD(agent);
  ADD(node);
  ADD(certs);
  ADD(members);
  ADD(agents);
  ADD(pools);
  ADD(doctor);
  ADD(teams);
  ADD(rights);
  ADD(tokens);
  ADD(join_tokens);
  ADD(identities);
  ADD(ca);
  ADD(quota);
  ADD(reserve);
  ADD(reservations);
  ADD(backup);
  ADD(backup_schedule);
  ADD(apis);
  ADD(restore);
  program.group("Jobs and tasks", true);
  ADD(build);
  ADD(mpirun);
  ADD(task);
  ADD(attach);
  ADD(copy);
  ADD(top);
  ADD(usage);
  program.group("Services", true);
  ADD(versions);
  ADD(scaling);
  ADD(instances);
  ADD(dns);
  ADD(ingress);
  ADD(routes);
  program.group("Between clusters", true);
  ADD(migrate);
  ADD(migrations);
  ADD(project_export);
  program.group("Keys and locks", true);
  ADD(kv);
  ADD(lock);
  ADD(elect);
  program.group("Observing", true);
  ADD(events);
  ADD(metrics);
  ADD(masters);
  ADD(frameworks);
  ADD(roles);
  ADD(limits);
  ADD(demand);
  ADD(audit);
  ADD(can_i);
  ADD(openapi);
  program.group("Rescue and tests", true);
  ADD(log);
  ADD(recover);
  ADD(replace_machine);
  ADD(sim);
  program.group("Shells", true);
  ADD(completion);
}

#undef ADD

}  // namespace cluster::app
