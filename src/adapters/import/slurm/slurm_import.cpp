// Batch scripts of Slurm. A script becomes a batch with one task, or one for each index of an
// array.
#include <algorithm>
#include <array>
#include <cctype>
#include <cmath>
#include <utility>

#include "adapters/import/formats.hpp"
#include "adapters/import/slurm/slurm_fields.hpp"
#include "adapters/import/slurm/slurm_values.hpp"
#include "base/text/parse.hpp"
#include "base/text/signal_name.hpp"
#include "cluster/text.hpp"

namespace cluster::importing {
namespace {

using slurm::option_fields;
using slurm::script_fields;
using Options = FieldReader<option_fields>;

constexpr std::uint32_t processors_max = 100'000;
constexpr Duration usual_kill_wait = std::chrono::seconds(30);  // Slurm's KillWait.
constexpr std::array slurm_commands = {"srun",    "sbatch", "salloc", "scontrol", "squeue",
                                       "scancel", "sacct",  "sbcast", "sattach"};

bool is_of_name(char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_'; }

// Returns the program of the script's first line with its arguments.
std::vector<std::string> interpreter_of(std::string_view line) {
  std::vector<std::string> words;
  if (!line.starts_with("#!")) return {"/bin/sh"};
  line.remove_prefix(2);
  while (true) {
    line.remove_prefix(std::min(line.find_first_not_of(" \t"), line.size()));
    if (line.empty()) break;
    words.emplace_back(line.substr(0, line.find_first_of(" \t")));
    line.remove_prefix(words.back().size());
  }
  return words.empty() ? std::vector<std::string>{"/bin/sh"} : words;
}

class SlurmImport {
 public:
  SlurmImport(Source& source, ImportedJob& job)
      : source_(source), findings_(source.findings), job_(job), stage_(job.job.stages.front()) {}

  void read() {
    FieldReader<script_fields> file(source_.document->value, "", findings_);
    script_ = file.texts("script");
    Options in(file, "sbatch");
    read_name(in);
    read_resources(in);
    read_array_of(in);
    read_times(in);
    read_places(in);
    read_surroundings(in);
    read_dependencies_of(in);
    if (in.truth("hold", false)) suspend(stage_, in.place_of("hold"), findings_);
    read_script(file);
  }

 private:
  void read_name(Options& in) {
    std::string name = in.text("job-name");
    if (name.empty()) {  // Slurm takes that of the file.
      name = source_.file.substr(source_.file.rfind('/') + 1);
      name.resize(std::min(name.find('.'), name.size()));
      job_.job.name = job_name(name);
    } else {
      job_.job.name = named_job(name, in.place_of("job-name"), findings_);
    }
    set("JOB_NAME", name);
    set("JOB_ID", "$(CLUSTER_JOB)");
    others_["JOBID"] = "$(CLUSTER_JOB)";
  }

  void read_resources(Options& in) {
    const std::string nodes = in.text("nodes", "1");
    if (nodes != "1" && nodes != "1-1") {
      in.refuse("nodes",
                "asks for several machines; a task runs on one of them, with the cpus of "
                "all `ntasks`");
    }
    std::string_view range = nodes;  // The least of "2-4" counts.
    nodes_ = std::clamp(take_number<std::uint32_t>(range).value_or(nodes_), 1u, 10'000u);
    const std::uint32_t each_node = in.whole("ntasks-per-node", 1, processors_max);
    tasks_ = std::max(in.whole("ntasks", nodes_ * std::max(each_node, 1u), processors_max), 1u);
    const std::uint32_t cpus = std::max(in.whole("cpus-per-task", 1, processors_max), 1u);
    const double all_cpus = static_cast<double>(tasks_) * cpus;
    stage_.resources.set("cpus", Scalar::from_double(all_cpus));
    set("NTASKS", std::to_string(tasks_));
    set("CPUS_PER_TASK", std::to_string(cpus));
    set("CPUS_ON_NODE", Scalar::from_double(all_cpus).to_string());
    for (const char* one : {"PROCID", "LOCALID", "NODEID"}) set(one, "0");
    others_["NPROCS"] = std::to_string(tasks_);
    others_["NNODES"] = others_["JOB_NUM_NODES"] = "1";

    double mem = nodes_ * space(in, "mem");
    if (mem == 0 && in.has("mem")) {
      in.refuse("mem", "asks for all memory of a machine; write how much the job needs");
    }
    if (const double each = space(in, "mem-per-cpu"); each > 0) mem = each * all_cpus;
    if (mem > 0) {
      stage_.resources.set("mem", Scalar::from_double(mem));
      others_["MEM_PER_NODE"] = std::to_string(std::llround(std::min(mem, 1e15)));
    } else if (!in.has("mem")) {
      tell_no_memory(in.place(), findings_);
    }
    if (const double disk = nodes_ * space(in, "tmp"); disk > 0) {
      stage_.resources.set("disk", Scalar::from_double(disk));
    }
    read_gpus_of(in);
    stage_.settings.at_most_once = in.take("no-requeue") != nullptr;
  }

  // Returns a negative number for what is no size.
  double space(Options& in, Options::Name name) {
    const std::string text = in.text(name);
    if (text.empty()) return 0;
    const auto mebibytes = parse_mebibytes(text);
    if (!mebibytes) in.refuse(name.view(), "is a size such as 4000M or 8G");
    return mebibytes ? *mebibytes : -1;
  }

  void read_gpus_of(Options& in) {
    double gpus = 0;
    // "a100:2", "2" or "a100"
    const auto add_one = [&](Options::Name name, std::string_view one, double factor) {
      gpus += factor * slurm::read_gpus(one);
      const std::string type(one.substr(0, one.find(':')));
      const PlacementRule rule{.attribute = type, .rule = PlacementOperator::like, .value = ".*"};
      if (type.find_first_not_of("0123456789") == type.npos ||
          std::ranges::count(stage_.settings.placement, rule) > 0)
        return;
      stage_.settings.placement.push_back(rule);
      tell_attribute(type, in.place_of(name.view()), findings_);
    };
    const auto add = [&](Options::Name name, double factor) {
      const bool has_other_kinds = name.view() == "gres";
      const std::string all = in.text(name);
      for (std::string_view text = all; !text.empty();) {
        const std::string_view one = text.substr(0, text.find(','));
        text.remove_prefix(std::min(one.size() + 1, text.size()));
        if (!has_other_kinds) {
          add_one(name, one, factor);
        } else if (one == "gpu" || one.starts_with("gpu:")) {
          add_one(name, one.substr(std::min<std::size_t>(4, one.size())), factor);
        } else {
          in.refuse("gres",
                    "asks for " + std::string(one) + "; name it in `resources` as agents offer it");
        }
      }
    };
    add("gres", nodes_);
    add("gpus", 1);
    add("gpus-per-node", nodes_);
    add("gpus-per-task", tasks_);
    if (gpus > 0) stage_.resources.set("gpus", Scalar::from_double(gpus));
  }

  void read_array_of(Options& in) {
    const std::string text = in.text("array");
    if (text.empty()) return;
    const auto array = slurm::read_array(text);
    if (!array) return in.fatal("array", "is not converted: " + array.error().context);
    TaskSettings& settings = stage_.settings;
    stage_.instances = array->count;
    settings.array = array->indices;
    if (array->at_once < array->count) settings.running_max = array->at_once;
    settings.keep_going = true;  // Slurm ends no task because another has failed.
    set("ARRAY_JOB_ID", "$(CLUSTER_JOB)");
    set("ARRAY_TASK_ID", "$(CLUSTER_INPUT)");
    set("ARRAY_TASK_COUNT", std::to_string(array->count));
    set("ARRAY_TASK_MIN", std::to_string(array->least));
    set("ARRAY_TASK_MAX", std::to_string(array->most));
    if (array->step > 0) set("ARRAY_TASK_STEP", std::to_string(array->step));
  }

  void read_dependencies_of(Options& in) {
    const std::string text = in.text("dependency");
    if (text.empty()) return;
    const auto jobs = slurm::read_dependencies(text);
    if (!jobs) {
      return in.fatal("dependency",
                      "is no list such as afterok:12,afterany:13; make these jobs stages of one "
                      "job file, with `after`");
    }
    job_.job.settings.after_jobs = *jobs;
    in.refuse("dependency",
              "names jobs by their numbers in Slurm; write their ids here into `after_jobs`, as "
              "`cluster submit` prints them");
  }

  void read_times(Options& in) {
    const std::string limit = in.text("time");
    const auto time = limit.empty() ? std::optional(Duration()) : slurm::read_time(limit);
    if (!time) in.refuse("time", "is a time such as 30 (minutes), 2:30:00 or 1-12");
    stage_.settings.time_max = time.value_or(Duration());
    stage_.kill_grace = usual_kill_wait;
    // "B:USR1@120"
    std::string signal = in.text("signal");
    if (signal.empty()) return;
    signal.erase(0, std::min(signal.find(':') + 1, signal.size()));
    const std::size_t at = std::min(signal.find('@'), signal.size());
    const std::string seconds = signal.substr(std::min(at + 1, signal.size()));
    const auto before = slurm::read_time(seconds.empty() ? "1:00" : "0:" + seconds);
    signal.resize(at);
    if (!before || !signal_number(signal)) {
      return in.refuse("signal", "is a signal and seconds before the end, such as USR1@60");
    }
    // The signal comes when the time is over, and the task ends after that.
    stage_.settings.stop_signal = signal;
    stage_.kill_grace = *before;
    if (stage_.settings.time_max > *before) stage_.settings.time_max -= *before;
  }

  void read_places(Options& in) {
    auto& placement = stage_.settings.placement;
    const std::string features = in.text("constraint");
    const bool is_plain = std::ranges::all_of(
        features, [](char c) { return is_of_name(c) || c == '-' || c == '&' || c == ','; });
    if (!is_plain) {
      in.refuse("constraint", "is no list of features; write `placement` for it");
    }
    for (std::size_t at = 0; is_plain && at < features.size();) {
      const std::size_t end = std::min(features.find_first_of("&,", at), features.size());
      const std::string feature = features.substr(at, end - at);
      at = end + 1;
      if (feature.empty()) continue;
      placement.push_back({.attribute = feature, .rule = PlacementOperator::like, .value = ".*"});
      tell_attribute(feature, in.place_of("constraint"), findings_);
    }
    add_hosts(in, "nodelist", PlacementOperator::like);
    add_hosts(in, "exclude", PlacementOperator::unlike);
  }

  void add_hosts(Options& in, Options::Name name, PlacementOperator rule) {
    const std::string hosts = in.text(name);
    if (hosts.empty()) return;
    std::string pattern;
    for (const char c : hosts) {
      if (!is_of_name(c) && c != '-' && c != '.' && c != ',') {
        return in.refuse(name.view(), "has ranges; write `placement` for it");
      }
      if (c == '.') pattern += '\\';
      pattern += c == ',' ? '|' : c;
    }
    stage_.settings.placement.push_back({.rule = rule, .value = std::move(pattern)});
  }

  // The directory and the environment of the shell in which `sbatch` was called.
  void read_surroundings(Options& in) {
    stage_.settings.directory = in.text("chdir");
    if (stage_.settings.directory.empty()) {
      in.note("chdir",
              "is missing: the script runs in its sandbox, not where it is submitted; "
              "`directory` names another place");
    } else {
      others_["SUBMIT_DIR"] = stage_.settings.directory;
    }
    const std::string list = in.text("export");
    bool needs_none = false;
    for (std::string_view rest = list; !rest.empty();) {
      const std::string_view one = rest.substr(0, rest.find(','));
      rest.remove_prefix(std::min(one.size() + 1, rest.size()));
      const std::size_t equals = one.find('=');
      if (equals != one.npos) {
        stage_.command.environment[std::string(one.substr(0, equals))] = one.substr(equals + 1);
      }
      needs_none = needs_none || one == "NONE" || one == "NIL" || equals != one.npos;
    }
    if (!needs_none || list.find("ALL") != list.npos) {
      in.note("export",
              "cannot give tasks the variables of your shell; write those that they need "
              "into `env`");
    }
  }

  void set(const std::string& name, const std::string& value) {
    stage_.command.environment["SLURM_" + name] = value;
  }

  // Tells which parts of a line need Slurm, and removes "srun" where that is enough.
  void read_line(std::string& line, const std::string& place) {
    const std::size_t first = line.find_first_not_of(" \t");
    if (first == line.npos || line[first] == '#') return;
    constexpr std::string_view srun = "srun ";
    const bool is_srun = line.compare(first, srun.size(), srun) == 0;
    const std::size_t next = line.find_first_not_of(' ', first + srun.size());
    if (is_srun && tasks_ == 1 && next != line.npos && line[next] != '-' && line[next] != '\\') {
      line.erase(first, next - first);
      findings_.push_back({place, "runs without srun, because there is one task", false});
    }
    for (std::size_t at = first; at < line.size();) {
      if (!is_of_name(line[at])) {
        ++at;
        continue;
      }
      std::size_t end = at;
      while (end < line.size() && is_of_name(line[end])) ++end;
      const std::string word = line.substr(at, end - at);
      const std::size_t before = at == first ? line.npos : line.find_last_not_of(" \t", at - 1);
      const bool is_command = (before == line.npos || line[before] == ';' || line[before] == '&') &&
                              line.find_first_of(" \t", end) == end;
      at = end;
      if (is_command && (word == "module" || word == "ml") &&
          !std::exchange(has_told_modules_, true)) {
        findings_.push_back({place, "calls " + word +
                                        ", which only login shells have; begin the script with "
                                        "#!/bin/bash -l, or use an image"});
      }
      if (std::ranges::find(slurm_commands, word) != slurm_commands.end()) {
        findings_.push_back({place, "calls " + word + ", which only Slurm has"});
      } else if (word.starts_with("SLURM_") && !stage_.command.environment.contains(word)) {
        add_variable(word, place);
      }
    }
  }

  void add_variable(const std::string& name, const std::string& place) {
    const auto known = others_.find(name.substr(name.find('_') + 1));
    if (known == others_.end()) {
      findings_.push_back({place, "uses " + name + ", which only Slurm sets"});
    } else if (!known->second.empty()) {
      stage_.command.environment[name] = known->second;
    }
  }

  void read_script(FieldReader<script_fields>& file) {
    std::vector<std::string> argv =
        interpreter_of(script_.empty() ? std::string_view() : std::string_view(script_.front()));
    std::string text;
    for (std::size_t i = 0; i < script_.size(); ++i) {
      if (i == 0 && script_.front().starts_with("#!")) continue;
      read_line(script_[i], pointer(file.place_of("script"), i));
      text += script_[i] + "\n";
    }
    if (text.find_first_not_of(" \t\n") == text.npos) text = "true\n";
    // "/usr/bin/env python3 -u"
    const bool is_env = argv.size() > 1 && argv.front().ends_with("/env");
    const std::string& path = argv[is_env ? 1 : 0];
    const std::string program = path.substr(path.rfind('/') + 1);
    const bool is_shell = program.ends_with("sh");
    if (argv == std::vector<std::string>{"/bin/sh"}) {
      stage_.command.shell = text;
      return;
    }
    argv.emplace_back(is_shell || program.starts_with("python") ? "-c" : "-e");
    argv.push_back(std::move(text));
    stage_.command.argv = std::move(argv);
  }

  Source& source_;
  Findings& findings_;
  ImportedJob& job_;
  StageSpec& stage_;
  std::vector<std::string> script_;
  std::uint32_t nodes_ = 1;  // One task gets the resources of all.
  bool has_told_modules_ = false;
  std::uint32_t tasks_ = 1;
  Texts others_;  // Variables that only scripts get that use them, without "SLURM_".
};

}  // namespace

void import_slurm(Source& source, std::vector<ImportedJob>& jobs) {
  ImportedJob job;
  job.job.stages.emplace_back().name = "main";
  SlurmImport(source, job).read();
  source.mark(job, "");
  jobs.push_back(std::move(job));
}

}  // namespace cluster::importing
