// Scripts of Slurm and jobs of Chronos.
#include <chrono>

#include "adapters/import/slurm/slurm_values.hpp"
#include "tests/unit/import/imported.hpp"

namespace cluster::importing {
namespace {

using namespace std::chrono_literals;

}  // namespace

TEST_CASE("a script of Slurm becomes a batch", "[import]") {
  const Converted script = convert(
      "#!/bin/bash\r\n"
      "#SBATCH --job-name=\"sim ulate\"  # a comment\r\n"
      "#SBATCH --array=1-9:2%3\r\n"
      "#SBATCH -c 4 --mem-per-cpu=2G\r\n"
      "#SBATCH\t--time=1-02:30:00 --signal=B:USR1@120\r\n"
      "##SBATCH --mem=1G\r\n"
      "\r\n"
      "module load python\r\n"
      "srun python simulate.py $SLURM_ARRAY_TASK_ID $SLURM_NNODES\r\n"
      "#SBATCH --mem=9G\r\n");
  CHECK(script.file("sim-ulate").job.kind == JobKind::batch);
  const StageSpec& stage = script.only();
  CHECK(stage.command.argv ==
        Lines{"/bin/bash", "-c",
              "##SBATCH --mem=1G\n\n"
              "module load python\npython simulate.py $SLURM_ARRAY_TASK_ID $SLURM_NNODES\n"
              "#SBATCH --mem=9G\n"});
  CHECK(stage.instances == 5);
  CHECK(stage.settings.array == "1-9:2");
  CHECK(stage.settings.running_max == 3);
  CHECK(stage.settings.keep_going);
  CHECK(stage.resources.to_string() == "cpus:4;mem:8192");
  CHECK(stage.settings.time_max == 26h + 30min - 2min);
  CHECK(stage.settings.stop_signal == "USR1");
  CHECK(stage.kill_grace == 2min);
  const auto& environment = stage.command.environment;
  CHECK(environment.at("SLURM_JOB_ID") == "$(CLUSTER_JOB)");
  CHECK(environment.at("SLURM_CPUS_PER_TASK") == "4");
  CHECK(environment.at("SLURM_ARRAY_TASK_ID") == "$(CLUSTER_INPUT)");
  CHECK(environment.at("SLURM_ARRAY_TASK_MAX") == "9");
  CHECK(environment.at("SLURM_ARRAY_TASK_STEP") == "2");
  CHECK(environment.at("SLURM_NNODES") == "1");  // Only because the script uses it.
  CHECK_FALSE(environment.contains("SLURM_JOBID"));
  CHECK(script.losses() == Lines{"2: sbatch.job-name", "8: script[3]"});
  CHECK(script.says("runs without srun"));
}

TEST_CASE("what only Slurm has is named with its line", "[import]") {
  const Converted script = convert(
      "#!/bin/sh\n"
      "#SBATCH -n 8 -N 2 --gres=gpu:a100:2,lscratch:10 --exclusive\n"
      "#SBATCH --constraint='fast&big' --nodelist=n1,n2 --exclude=n[1-3]\n"
      "#SBATCH --dependency=afterok:12 --partition=gpu --output=x.out --nonsense=1\n"
      "srun ./mpi\n"
      "scontrol show job $SLURM_JOB_NODELIST\n");
  const StageSpec& stage = script.only();
  CHECK(stage.command.shell == "srun ./mpi\nscontrol show job $SLURM_JOB_NODELIST\n");
  CHECK(stage.resources.to_string() == "cpus:8;gpus:4");
  CHECK(script.file("job").job.settings.after_jobs == Lines{"12"});
  CHECK(stage.settings.placement ==
        std::vector<PlacementRule>{
            {.attribute = "a100", .rule = PlacementOperator::like, .value = ".*"},
            {.attribute = "fast", .rule = PlacementOperator::like, .value = ".*"},
            {.attribute = "big", .rule = PlacementOperator::like, .value = ".*"},
            {.rule = PlacementOperator::like, .value = "n1|n2"}});
  CHECK(script.losses() == Lines{"2: sbatch.nodes", "2: sbatch.gres", "2: sbatch.gres",
                                 "2: sbatch.exclusive", "3: sbatch.constraint",
                                 "3: sbatch.constraint", "3: sbatch.exclude",
                                 "4: sbatch.dependency", "4: sbatch.nonsense", "5: script[1]",
                                 "6: script[2]", "6: script[2]"});
}

TEST_CASE("a script of Slurm may be written for any program", "[import]") {
  const Converted script = convert("#!/usr/bin/env python3\n#SBATCH --array=3,7\nimport os\n");
  CHECK(script.only().instances == 2);
  CHECK(script.only().settings.array == "3,7");
  CHECK(script.only().command.argv == Lines{"/usr/bin/env", "python3", "-c", "import os\n"});
  const Converted plain = convert("#!/bin/sh\n#SBATCH --array=0-3\necho $SLURM_ARRAY_TASK_ID\n");
  CHECK(plain.only().command.shell == "echo $SLURM_ARRAY_TASK_ID\n");
  CHECK(plain.only().settings.running_max == 0);
}

TEST_CASE("times and arrays have the forms of Slurm", "[import]") {
  CHECK(slurm::read_time("30") == 30min);
  CHECK(slurm::read_time("30:10") == 30min + 10s);
  CHECK(slurm::read_time("2:30:00") == 2h + 30min);
  CHECK(slurm::read_time("1-12") == 36h);
  CHECK(slurm::read_time("1-0:30") == 24h + 30min);
  CHECK(slurm::read_time("UNLIMITED") == 0s);
  for (const char* wrong : {"", "1h", "1:2:3:4", "-1", "a-1"}) CHECK_FALSE(slurm::read_time(wrong));

  const auto array = slurm::read_array("0-15:4%2");
  REQUIRE(array);
  CHECK(array->indices == "0-15:4");
  CHECK(array->count == 4);
  CHECK(array->at_once == 2);
  CHECK(array->most == 12);
  CHECK(array->step == 4);
  const auto parts = slurm::read_array("5,4-6,2");
  REQUIRE(parts);
  CHECK(parts->count == 5);
  CHECK(parts->least == 2);
  CHECK(parts->most == 6);
  CHECK(parts->step == 0);
  for (const char* wrong : {"", "3-1", "1-", "1:2", "1-5:0", "a", "0-4%a", "0-1000000"}) {
    INFO(wrong);
    CHECK_FALSE(slurm::read_array(wrong));
  }
}

TEST_CASE("dependencies of Slurm are jobs with the end that they must have", "[import]") {
  CHECK(slurm::read_dependencies("afterok:12:13_4,afterany:7,afternotok:8") ==
        Lines{"12", "13", "7:ended", "8:failed"});
  for (const char* other : {"singleton", "after:12", "afterok:1?afterok:2", "afterok", "", "12"}) {
    INFO(other);
    CHECK_FALSE(slurm::read_dependencies(other));
  }
}

TEST_CASE("jobs of Chronos that run after others follow their schedules", "[import]") {
  const Converted chain = convert(R"json([
{"name": "export", "command": "dump", "schedule": "R/2026-01-01T02:00:00Z/PT24H", "owner": "a@b.c"},
{"name": "load", "command": "load $CHRONOS_JOB_NAME", "parents": ["export"], "retries": 0},
{"name": "mail", "command": "mail", "parents": ["load", "export"]},
{"name": "both", "command": "x", "parents": ["load", "other"]},
{"name": "other", "command": "y", "schedule": "R//PT1H"},
{"name": "old", "command": "z", "schedule": "R/2026-01-01T02:00:00Z/P1D", "disabled": true},
{"name": "lost", "command": "l", "parents": ["nobody"]},
{"name": "ring", "command": "l", "parents": ["ring"]}])json");
  CHECK(chain.file("export").schedule.times == "R/2026-01-01T02:00:00Z/PT24H");
  CHECK(chain.file("load").schedule.times == "after export");
  const StageSpec& load = chain.stage("load");
  CHECK(load.attempts_max == 1);
  CHECK(load.command.environment ==
        std::map<std::string, std::string>{{"CHRONOS_JOB_NAME", "load"}});
  CHECK(chain.file("mail").schedule.times == "after export, load");
  CHECK(chain.file("lost").schedule.times == "after nobody");
  // One that follows a job without a schedule has none either, and does not start.
  for (const char* name : {"both", "old"}) {
    CHECK(chain.file(name).schedule.times.empty());
    CHECK(chain.stage(name).settings.placement.front().attribute == "suspended");
  }
  CHECK(chain.files.size() == 7);
  CHECK(chain.losses() == Lines{"5: [3].parents", "5: ", "6: [4].schedule", "7: [5].disabled",
                                "7: ", "8: [6].parents", "9: [7].parents"});

  const Converted one = convert(R"json({"name": "a", "command": "b", "schedule":
    "R/2026-01-01T02:00:00Z/P1D", "scheduleTimeZone": "Europe/Berlin"})json");
  CHECK(one.file("a").schedule ==
        ScheduleSettings{.times = "R/2026-01-01T02:00:00/P1D", .time_zone = "Europe/Berlin"});
}

TEST_CASE("a script of Slurm gets the resources of all its nodes", "[import]") {
  const Converted script =
      convert("#!/bin/bash\n#SBATCH --nodes=2 --ntasks-per-node=2\nmodule load gcc\n");
  CHECK(script.only().resources.to_string() == "cpus:4");
  CHECK(script.only().command.environment.at("SLURM_NTASKS") == "4");
  CHECK(script.says("calls module"));
  CHECK(script.says("mem is 0"));
}

}  // namespace cluster::importing
