// The formats that `import_files` knows, and what their conversions have in common.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "adapters/import/document.hpp"
#include "adapters/import/import.hpp"

namespace cluster::importing {

using Texts = std::map<std::string, std::string>;  // Variables, labels and the like, by name.

// A document of a file, and what its conversion tells.
struct Source {
  const Document* document = nullptr;
  std::string file{};
  std::string directory{};
  Format format = Format::unknown;
  Findings findings{};
  std::string project{};  // The project that the document names, if any.

  // Says where a job was described.
  void mark(ImportedJob& job, const std::string& place) const {
    job.file = file;
    job.line = document->line_of(place);
  }
};

Remark remark_of(const Source&, const Finding&);

// Each function appends jobs, and tells what it could not convert.
void import_marathon(Source&, std::vector<ImportedJob>&);
void import_nomad(Source&, std::vector<ImportedJob>&);
// Objects of Kubernetes refer to each other, also across files.
void import_kubernetes(std::vector<Source*>&, bool is_application, std::vector<ImportedJob>&);
void import_crontab(Source&, const std::string& time_zone, std::vector<ImportedJob>&);
void import_slurm(Source&, std::vector<ImportedJob>&);
void import_chronos(Source&, std::vector<ImportedJob>&);
void import_ecs(Source&, std::vector<ImportedJob>&);
void import_aurora(Source&, std::vector<ImportedJob>&);

// Merges the files into one project, and also adds its remarks and errors.
void import_compose(const std::vector<const Source*>&, const ImportRequest&, bool is_application,
                    Imported&);
// Docker Compose looks for these files in this order.
inline constexpr std::array<std::string_view, 4> default_compose_names{
    "compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"};
bool has_default_compose_name(std::string_view path);

// True if the text is meant as a crontab, even if some of its lines are wrong.
bool is_crontab(std::string_view text);
// Leaves out wrong lines, and adds an error for each that begins with "LINE:COLUMN: ".
Document read_crontab(std::string_view text, std::vector<std::string>& errors);

// True if a line begins with #SBATCH.
bool is_slurm_script(std::string_view text);
Document read_slurm_script(std::string_view text);

// Renames the fields of Nomad's JSON to those of its job files: "TaskGroups" to "group".
Document with_nomad_names(Document);

// Returns a name that a project may have, or "" if the text has no letter or digit.
std::string project_name(std::string_view text);
// Returns a name that a job may have: other characters become '-'.
std::string job_name(std::string_view text);
// The same for the name of a job, which is reported if it differs from `text`.
std::string named_job(const std::string& text, const std::string& place, Findings&);

// Returns a name that a port or a variable may have: other characters become '_'.
std::string variable_name(std::string_view text);

// Returns the image. Reports names that agents refuse, such as "shop:${TAG}", which another program
// was meant to complete.
std::string image_name(std::string text, const std::string& place, Findings&);

// True if the argument after these is a line for a shell.
bool is_shell_line(const std::vector<std::string>& before);

// Reports that agents need an attribute, because the job will only run where it is.
void tell_attribute(const std::string& attribute, const std::string& place, Findings&);

// Reports that the job gets `mem = 0`, because its file names no amount.
void tell_no_memory(const std::string& place, Findings&);

// Says how to provide a volume with `must_exist`.
void tell_required_volume(const std::string& volume, const std::string& place, Findings&);

// Lets no task of the job start, because the other system would start none either.
void suspend(StageSpec&, const std::string& place, Findings&);

// A task that writes to a persistent volume waits for its machine while that is unreachable or
// drained, because a task elsewhere would begin without the data.
void stay_with_volumes(StageSpec&);

// Gives a task that uses the machine's own network these ports of the machine. Ports with the
// number 0 become any free ones.
struct HostPort {
  std::string name{};
  std::uint16_t port = 0;
  std::string protocol = "tcp";
};
void use_host_ports(std::vector<HostPort>, StageSpec&);

// Reads "90s", "1m30s" and numbers of nanoseconds.
Result<Duration> go_duration(const Json&);

}  // namespace cluster::importing
