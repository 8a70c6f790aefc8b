#include "adapters/import/import.hpp"

#include <algorithm>
#include <cctype>
#include <deque>
#include <set>
#include <utility>

#include "adapters/import/formats.hpp"
#include "adapters/import/kubernetes/kustomization_files.hpp"
#include "adapters/import/nomad/hcl.hpp"
#include "adapters/import/nomad/nomad_parts.hpp"
#include "adapters/import/valid_job.hpp"
#include "cluster/project_names.hpp"
#include "cluster/text.hpp"

namespace cluster::importing {
namespace {

std::size_t count_mounts(const JobSpec& job) {
  std::size_t count = 0;
  for (const StageSpec& stage : job.stages) count += stage.settings.volumes.size();
  return count;
}

// "/containers/0/image" becomes "containers[0].image".
std::string shown_place(std::string_view place) {
  std::string shown;
  while (!place.empty()) {
    const std::size_t end = std::min(place.find('/', 1), place.size());
    std::string step(place.substr(1, end - 1));
    place.remove_prefix(end);
    for (std::size_t at = step.find('~'); at != step.npos; at = step.find('~', at + 1)) {
      step.replace(at, 2, step.substr(at, 2) == "~1" ? "/" : "~");
    }
    const bool is_index =
        !step.empty() && std::ranges::all_of(step, [](unsigned char c) { return std::isdigit(c); });
    shown += is_index ? "[" + step + "]" : (shown.empty() ? "" : ".") + step;
  }
  return shown;
}

bool has_any(const Json& object, std::initializer_list<const char*> fields) {
  return std::ranges::any_of(fields, [&](const char* field) { return object.contains(field); });
}

Format format_of(const Json& value) {
  if (value.is_array()) return value.empty() ? Format::unknown : format_of(value.front());
  if (!value.is_object()) return Format::unknown;
  if (has_any(value, {"apiVersion", "kind", "secretGenerator", "configMapGenerator"}))
    return Format::kubernetes;
  if (has_any(value, {"Job", "TaskGroups", "job"})) return Format::nomad;
  if (has_any(value, {"containerDefinitions", "taskDefinition"})) return Format::ecs;
  if (value.contains("task") && value["task"].contains("processes")) return Format::aurora;
  if (value.contains("jobs") && format_of(value["jobs"]) == Format::aurora) return Format::aurora;
  if (value.contains("crontab")) return Format::crontab;
  if (value.contains("sbatch")) return Format::slurm;
  if (value.contains("services") && value["services"].is_object()) return Format::compose;
  if (value.contains("include") && value["include"].is_array()) return Format::compose;
  if (has_any(value, {"app", "id", "apps", "groups"})) return Format::marathon;
  if (value.contains("name") && has_any(value, {"command", "schedule", "parents"})) {
    return Format::chronos;
  }
  return Format::unknown;
}

// Skips spaces and comments, which people write although JSON has none.
std::string_view after_comments(std::string_view text) {
  while (true) {
    text.remove_prefix(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
    const bool is_line = text.starts_with("//");
    if (!is_line && !text.starts_with("/*")) return text;
    const std::size_t end = is_line ? text.find('\n') : text.find("*/", 2);
    text.remove_prefix(end == text.npos ? text.size() : end + 2 - (is_line ? 1 : 0));
  }
}

// True if a line begins as a job of Nomad: job "web" {
bool is_hcl(std::string_view text) {
  while (!text.empty()) {
    std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    line.remove_prefix(std::min(line.find_first_not_of(" \t"), line.size()));
    if (!line.starts_with("job ") && !line.starts_with("job\t") && !line.starts_with("job\"")) {
      continue;
    }
    line.remove_prefix(std::min(line.find_first_not_of(" \t", 3), line.size()));
    const std::string_view name = line.substr(0, line.find_first_of(" \t{"));
    if (!name.empty() && line.find('{') != line.npos && name.find(':') == name.npos) return true;
  }
  return false;
}

bool is_job_file(std::string_view name) { return name.ends_with(".toml"); }

class Importer {
 public:
  Importer(const ImportRequest& request, bool is_application)
      : request_(request), is_application_(is_application) {}

  Imported run() {
    read_variable_files();
    const auto files = kubernetes::select_kustomized_files(request_, result_);
    for (const InputFile& file : files) read(file);
    std::vector<Source*> manifests;
    for (Source& source : sources_) {
      const Format format = source.format;
      if (format == Format::kubernetes) manifests.push_back(&source);
      if (format == Format::marathon) import_marathon(source, result_.jobs);
      if (format == Format::nomad) import_nomad(source, result_.jobs);
      if (format == Format::crontab || format == Format::system_crontab)
        import_crontab(source, request_.time_zone, result_.jobs);
      if (format == Format::slurm) import_slurm(source, result_.jobs);
      if (format == Format::chronos) import_chronos(source, result_.jobs);
      if (format == Format::ecs) import_ecs(source, result_.jobs);
      if (format == Format::aurora) import_aurora(source, result_.jobs);
    }
    nomad::resolve_template_services(result_);
    for (const auto& project : compose_projects_)
      import_compose(project, request_, is_application_, result_);
    if (!manifests.empty()) import_kubernetes(manifests, is_application_, result_.jobs);
    for (const Source& source : sources_) add_remarks(source);
    choose_project();
    finish_jobs();
    std::map<std::string, std::size_t> order;
    for (const InputFile& file : files) order.emplace(file.name, order.size());
    for (const Remark& remark : result_.remarks) order.emplace(remark.file, order.size());
    std::ranges::stable_sort(result_.remarks, {}, [&](const Remark& remark) {
      return std::pair(order.at(remark.file), remark.line);
    });
    return std::move(result_);
  }

 private:
  void fail(const std::string& file, std::string what) {
    result_.errors.push_back({.file = file, .what = std::move(what)});
  }

  // "tag = \"1.25\"", or the same as JSON.
  void read_variable_files() {
    for (const InputFile& file : request_.variable_files) {
      const auto text = decode_text(file.bytes);
      const bool is_json = text && text->find_first_not_of(" \t\r\n") != text->npos &&
                           (*text)[text->find_first_not_of(" \t\r\n")] == '{';
      if (is_json) {
        const auto values = read_json(*text);
        if (!values) return fail(file.name, values.error().context);
        for (const auto& [name, value] : values->value.items()) hcl_.variables[name] = value;
        continue;
      }
      const auto body = text ? parse_hcl(*text) : Result<HclBody>(text.error());
      if (!body) return fail(file.name, body.error().context);
      HclEvaluator evaluator(*body, hcl_);
      for (const HclAttribute& one : body->attributes) {
        auto value = evaluator.evaluate(one.value);
        if (!value)
          return fail(file.name, std::to_string(one.line) + ":1: " + value.error().context);
        hcl_.variables[one.name] = *std::move(value);
      }
    }
    hcl_.texts = request_.variables;
    constexpr std::string_view prefix = "NOMAD_VAR_";
    for (const auto& [name, text] : request_.environment) {
      const bool is_variable = name.starts_with(prefix);
      if (is_variable && !hcl_.variables.contains(name.substr(prefix.size()))) {
        hcl_.texts.emplace(name.substr(prefix.size()), text);
      }
    }
  }

  void read(const InputFile& file) {
    if (is_job_file(file.name) && is_application_) return read_job_file(file);
    if (is_job_file(file.name) && file.is_found) return;
    auto decoded = decode_text(file.bytes);
    if (!decoded) return fail(file.name, decoded.error().context);
    if (decoded->find('\0') != decoded->npos) {
      return fail(file.name, "1:1: the file has a NUL byte, so it is no text");
    }
    const std::string_view text = *decoded;
    const std::string_view begin = after_comments(text);
    if (begin.empty()) return fail(file.name, "1:1: the file is empty");
    if (begin.starts_with("```")) {
      return fail(file.name, "1:1: remove the Markdown around the file's contents");
    }
    if (begin.starts_with('{') || (begin.starts_with('[') && !begin.starts_with("[["))) {
      auto document = read_json(text);
      if (document) return add(file, *std::move(document));
      // YAML may begin like this, too, and so do templates.
      return fail(file.name, document.error().context);
    }
    if (file.name.ends_with(".aurora") || request_.format == Format::aurora) {
      return fail(file.name,
                  "1:1: an .aurora file is a Python program; if you trust it, run it with `cluster "
                  "import --run-aurora FILE.aurora`");
    }
    const bool is_slurm = request_.format == Format::slurm ||
                          (request_.format == Format::unknown && is_slurm_script(text));
    if (is_slurm) return add(file, read_slurm_script(text));
    const bool is_nomad =
        request_.format == Format::nomad || (request_.format == Format::unknown && is_hcl(text));
    if (is_nomad) return read_hcl(file, text);
    const bool is_cron = request_.format == Format::crontab ||
                         request_.format == Format::system_crontab ||
                         (request_.format == Format::unknown && is_crontab(text));
    if (is_cron) {
      std::vector<std::string> errors;
      add(file, read_crontab(text, errors));
      for (std::string& error : errors) fail(file.name, std::move(error));
      return;
    }
    auto documents = read_yaml(text);
    if (documents && !documents->empty() &&
        format_in(file, documents->front().value) == Format::compose) {
      documents = read_yaml(text, YamlNumbers::go);
    }
    if (!documents) return fail(file.name, documents.error().context);
    for (Document& document : *documents) add(file, std::move(document));
    if (documents->empty()) fail(file.name, "1:1: the file is empty");
  }

  void read_job_file(const InputFile& file) {
    auto spec = JobSpec::parse(file.bytes, {.file_name = file.name});
    if (!spec)
      return fail(file.name, spec.error().context.substr(
                                 std::min(file.name.size() + 1, spec.error().context.size())));
    spec->upload_directory = file.directory;
    ImportedJob job{.job = *spec,
                    .settings = spec->service_settings,
                    .schedule = spec->schedule,
                    .starts_after = spec->service_settings.depends_on,
                    .file = file.name};
    for (const std::string& entry : spec->settings.after_jobs) {
      // The masters evaluate this condition, but the other job must exist.
      job.conditions.push_back({.name = entry.substr(0, entry.find(':')),
                                .condition = DependencyCondition::started,
                                .is_required = false});
    }
    result_.jobs.push_back(std::move(job));
  }

  Format format_in(const InputFile& file, const Json& value) const {
    if (request_.format != Format::unknown) return request_.format;
    if (kubernetes::has_kustomization_name(file.name)) return Format::kubernetes;
    const Format format = format_of(value);
    // An override file need not have services.
    const bool is_override = !file.is_found && !compose_projects_.empty() &&
                             has_any(value, {"name", "networks", "volumes", "secrets", "configs"});
    return format == Format::unknown && is_override ? Format::compose : format;
  }

  void read_hcl(const InputFile& file, std::string_view text) {
    const auto body = parse_hcl(text);
    if (!body) return fail(file.name, body.error().context);
    HclSources sources = hcl_;
    if (request_.read_file) {
      sources.read_file = [&](const std::string& path) {
        const auto bytes = request_.read_file(file.name, path);
        return bytes ? decode_text(*bytes) : bytes;
      };
    }
    HclDocument evaluated = evaluate_hcl(*body, sources);
    add(file, std::move(evaluated.document));
    Source& source = sources_.back();
    source.findings = std::move(evaluated.problems);
  }

  void add(const InputFile& file, Document document) {
    const Format format = format_in(file, document.value);
    if (format == Format::unknown) {
      if (file.is_found) {
        result_.remarks.push_back(
            {.file = file.name,
             .line = document.line_of(""),
             .what = "is of no format that can be imported, and was left out"});
        return;
      }
      return fail(file.name,
                  std::to_string(document.line_of("")) +
                      ":1: this is no app or group of Marathon, no job of Nomad, Chronos or "
                      "Aurora, no task definition of ECS, no "
                      "manifest of Kubernetes, no file of Docker Compose, no crontab and no script "
                      "of Slurm");
    }
    if (format == Format::nomad) document = with_nomad_names(std::move(document));
    documents_.push_back(std::move(document));
    sources_.push_back({.document = &documents_.back(),
                        .file = file.name,
                        .directory = file.directory,
                        .format = format});
    if (format != Format::compose) return;
    const bool is_new_project = compose_projects_.empty() ||
                                ((file.is_found || has_default_compose_name(file.name)) &&
                                 file.directory != compose_projects_.back().front()->directory);
    if (is_new_project) compose_projects_.emplace_back();
    compose_projects_.back().push_back(&sources_.back());
  }

  void add_remarks(const Source& source) {
    for (const Finding& finding : source.findings) {
      result_.remarks.push_back(remark_of(source, finding));
    }
  }

  void choose_project() {
    std::string& project = result_.project = request_.project;
    for (ImportedJob& one : result_.jobs) {
      if (!request_.project.empty()) one.job.project = request_.project;
      if (project.empty()) project = one.job.project;
    }
    for (const Source& source : sources_) {
      if (project.empty() && source.project != default_project)
        project = project_name(source.project);
    }
  }

  // Gives jobs different names, and leaves out what the cluster would refuse.
  void finish_jobs() {
    std::set<std::string> names;
    std::vector<ImportedJob> jobs = std::exchange(result_.jobs, {});
    for (ImportedJob& one : jobs) {
      if (is_application_ && (!one.is_active || is_job_file(one.file))) {
        result_.jobs.push_back(std::move(one));
        continue;
      }
      const auto tell = [&](std::string what, bool is_harmful = false) {
        result_.remarks.push_back(
            {.file = one.file,
             .line = one.line,
             .what = std::move(what),
             .is_fatal = is_harmful || (is_application_ && !has_suspended_stage(one.job))});
      };
      const std::string wanted = one.job.name;
      for (int number = 2; !names.insert(one.job.name).second; ++number) {
        one.job.name = wanted + "-" + std::to_string(number);
      }
      if (one.job.name != wanted) {
        tell("has the name " + wanted + " like another job, so it became " + one.job.name);
      }
      std::vector<std::string> told;
      std::vector<std::string> left_out;
      const std::size_t mounts_before = count_mounts(one.job);
      const std::string problem = make_valid(one, told, left_out);
      const bool lacks_mounts = count_mounts(one.job) < mounts_before;
      for (const std::string& what : told) tell(one.job.name + ": " + what, lacks_mounts);
      for (const std::string& what : left_out)
        tell(one.job.name + ": " + what, lacks_mounts || !has_suspended_stage(one.job));
      if (problem.empty()) {
        result_.jobs.push_back(std::move(one));
      } else {
        fail(one.file,
             std::to_string(one.line) + ":1: " + one.job.name + " was not converted: " + problem);
      }
    }
  }

  const ImportRequest& request_;
  const bool is_application_;
  std::vector<std::vector<const Source*>> compose_projects_;
  HclSources hcl_;
  std::deque<Document> documents_;
  std::deque<Source> sources_;
  Imported result_;
};

}  // namespace

Remark remark_of(const Source& source, const Finding& finding) {
  return {.file = source.file,
          .line = source.document->line_of(finding.place),
          .place = shown_place(finding.place),
          .what = finding.what,
          .is_loss = finding.is_refusal,
          .is_fatal = finding.is_fatal};
}

Imported import_files(const ImportRequest& request, bool is_application) {
  return Importer(request, is_application).run();
}

Result<Imported> import_text(std::string_view bytes, Format format) {
  Imported result =
      import_files({.files = {{.name = "", .bytes = std::string(bytes)}}, .format = format});
  if (result.errors.empty()) return result;
  return Error{Errc::invalid_argument, result.errors.front().what};
}

}  // namespace cluster::importing
