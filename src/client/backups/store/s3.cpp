#include "client/backups/store/s3.hpp"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <optional>

#include "base/files/whole_file.hpp"
#include "base/reasons/reasons.hpp"

namespace cluster::backups {
namespace {

using agentlib::OwnedFile;
using agentlib::Subprocess;

constexpr std::string_view upload_marker = "The file beside this marker is not complete.\n";

std::string remote_of(const std::string& place) { return ":s3:" + place.substr(s3_scheme.size()); }

std::string s3_directory_of(const std::string& place) {
  return place.substr(0, place.rfind('/') + 1);
}
std::string s3_name_of(const std::string& place) { return place.substr(place.rfind('/') + 1); }
std::string marked_by(const std::string& marker) { return marker.substr(0, marker.rfind('.')); }

// Earlier versions wrote the data itself under the marker's name.
bool is_unfinished_upload(const FileSizes& objects, const std::string& name) {
  const auto marker = objects.find(name + unfinished_suffix);
  return marker != objects.end() && marker->second == upload_marker.size() &&
         !objects.contains(name + manifest_suffix);
}

// Any other path would let a team find out which files the master's machine has.
Result<void> check_confined_bundle(const Variables& variables) {
  const auto bundle = variables.find("AWS_CA_BUNDLE");
  if (bundle == variables.end()) return {};
  std::string problem =
      "AWS_CA_BUNDLE must name a file that an administrator has put into one of these directories "
      "on each master:";
  for (const char* directory : {"/etc/ssl/certs/", "/usr/local/share/ca-certificates/",
                                "/etc/pki/ca-trust/source/anchors/"}) {
    if (s3_directory_of(bundle->second) == directory) return {};
    problem.append(" ").append(directory);
  }
  return Error{Errc::invalid_argument, std::move(problem)};
}

// Returns rclone's environment. Variables of its own replace what follows from those of AWS.
Result<Variables> settings_of_s3(const Variables& variables) {
  Variables given = variables;
  for (char** entry = ::environ; variables.empty() && *entry != nullptr; ++entry) {
    const std::string text = *entry;
    const bool is_passed =
        text.starts_with("AWS_") || text.starts_with("RCLONE_") || text.starts_with("HOME=");
    if (is_passed) given.emplace(text.substr(0, text.find('=')), text.substr(text.find('=') + 1));
  }
  const auto first_of = [&](const char* name, const char* other) {
    return given.contains(name) ? given[name] : given.contains(other) ? given[other] : "";
  };
  // Without any, rclone would ask the network for the role of a machine at AWS.
  const bool has_keys = !first_of("AWS_ACCESS_KEY_ID", "RCLONE_S3_ACCESS_KEY_ID").empty() ||
                        !first_of("AWS_PROFILE", "RCLONE_S3_ENV_AUTH").empty();
  if (!has_keys) {
    return Error{
        Errc::invalid_argument,
        "S3 needs the variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE, "
        "or RCLONE_S3_ENV_AUTH=true for the role of this machine"};
  }
  // The AWS library in rclone 1.60 fails if it finds this variable.
  if (const auto bundle = given.extract("AWS_CA_BUNDLE"); bundle && !bundle.mapped().empty()) {
    // A team's secret may name it, and rclone would read a device without end.
    constexpr off_t bundle_size_max = 16 << 20;
    struct stat info {};
    const bool is_file = ::stat(bundle.mapped().c_str(), &info) == 0 && S_ISREG(info.st_mode);
    if (!variables.empty() && (!is_file || info.st_size == 0 || info.st_size > bundle_size_max))
      return Error{Errc::invalid_argument,
                   "AWS_CA_BUNDLE must name a file of certificates on each master"};
    given.emplace("RCLONE_CA_CERT", bundle.mapped());
  }
  const std::string endpoint = first_of("AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL");
  given.insert({{"RCLONE_CONFIG", "/dev/null"},
                {"RCLONE_S3_ENV_AUTH", "true"},
                {"RCLONE_S3_ENDPOINT", endpoint},
                {"RCLONE_S3_PROVIDER", endpoint.empty() ? "AWS" : "Other"},
                {"RCLONE_S3_REGION", first_of("AWS_REGION", "AWS_DEFAULT_REGION")},
                {"RCLONE_S3_NO_CHECK_BUCKET", "true"},    // It would create a misspelt one.
                {"RCLONE_STREAMING_UPLOAD_CUTOFF", "0"},  // Parts always have a checksum.
                {"RCLONE_S3_UPLOAD_CONCURRENCY", "2"},
                // With KMS, ETags are no MD5 sums. The server still verifies that of each request.
                {"RCLONE_IGNORE_CHECKSUM", "true"},
                {"RCLONE_SIZE_ONLY", "true"},
                {"RCLONE_S3_USE_MULTIPART_ETAG", "false"},
                {"RCLONE_RETRIES", "1"}});  // Each request is repeated, but not the whole stream.
  return given;
}

struct KillProgram {
  Subprocess* program;  // May be null.
  void operator()() const {
    if (program != nullptr) program->kill();
  }
};
using KillOnStop = std::stop_callback<KillProgram>;

}  // namespace

std::uint64_t s3_part_mebibytes(std::uint64_t bytes) {
  // An object has at most 10,000 parts of up to 5 GiB, and an archive may exceed its files.
  constexpr std::uint64_t planned_parts = 8000;
  return std::clamp<std::uint64_t>((bytes >> 20) / planned_parts + 1, 32, 5120);
}

class S3::Upload final : public Sink {
 public:
  Upload(const S3& s3, std::string place)
      : s3_({}, s3.variables_, s3.blocked_ranges_), stop_(s3.stop_), place_(std::move(place)) {
    s3_.is_patient_ = true;
  }
  ~Upload() override {
    killer_.reset();
    program_.reset();
    if (is_published_) return;
    // The server may be the reason for the failure. What is left goes with the next backup.
    s3_.is_hurried_ = true;
    static_cast<void>(s3_.remove(place_ + unfinished_suffix));
  }

  void expect(std::uint64_t bytes) override { s3_.expected_bytes_ = bytes; }
  Result<void> write(ByteView data) override {
    if (auto begun = begin(); !begun) return begun;
    size_ += data.size();
    auto written = agentlib::write_whole(pipe_.get(), data);
    if (written) return {};
    auto ended = S3::finish(*program_);
    return ended ? written : ended;
  }
  Result<void> finish() override {
    if (auto begun = begin(); !begun) return begun;
    pipe_.close();
    return S3::finish(*program_);
  }
  Result<void> publish() override {
    const auto objects = s3_.objects_in(s3_directory_of(place_));
    if (!objects) return objects.error();
    const auto found = objects->find(s3_name_of(place_));
    if (found == objects->end() || found->second != size_)
      return Error{Errc::conflict, place_ + " was removed or replaced during the backup"};
    s3_.is_patient_ = false;
    const Result<void> cleared = s3_.clear_marker(place_);
    is_published_ = cleared || !is_unfinished_upload(*objects, found->first);
    return is_published_ ? Result<void>() : cleared;
  }

 private:
  Result<void> begin() {
    if (program_) return {};
    int ends[2];
    if (::pipe2(ends, O_CLOEXEC) != 0) return agentlib::system_error("create a pipe", errno);
    const OwnedFile input(ends[0]);
    pipe_ = OwnedFile(ends[1]);
    auto program = s3_.start({"rcat", remote_of(place_)}, input.get());
    if (!program) return std::move(program).error();
    program_ = *std::move(program);
    killer_.emplace(stop_, KillProgram{program_.get()});
    return {};
  }

  S3 s3_;  // A cancellation does not stop it.
  const std::stop_token stop_;
  const std::string place_;
  OwnedFile pipe_;
  Program program_;
  std::optional<KillOnStop> killer_;
  std::uint64_t size_ = 0;
  bool is_published_ = false;
};

Result<std::unique_ptr<Sink>> S3::upload(const std::string& place) const {
  if (auto marked = put(place + unfinished_suffix, upload_marker); !marked) return marked.error();
  return std::unique_ptr<Sink>(std::make_unique<Upload>(*this, place));
}

// Newer versions of `rclone rcat` send small objects without the checksum that Object Lock needs.
Result<void> S3::put(const std::string& place, ByteView data) const {
  S3 writer = *this;
  writer.is_patient_ |= place.ends_with(manifest_suffix);  // A whole upload depends on it.
  const auto written = output_of(writer.start_with(
      {"copyto", "--copy-links", "--no-check-dest", "/proc/self/fd/0", remote_of(place)}, data));
  return written ? Result<void>() : written.error();
}

Result<S3::Program> S3::download(const std::string& place) const {
  return start_on_object("cat", place);
}

// rclone has one exit code for all statuses, and each of its AWS libraries has its own wording.
Result<void> S3::finish(Subprocess& program) {
  const Result<void> done = program.finish([](std::string_view line) {
    return line.starts_with("NOTICE:") && !line.starts_with("NOTICE: Failed to ");
  });
  if (done) return {};
  const std::string& text = done.error().context;
  const bool is_denied = text.find("status code: 403,") != std::string::npos ||
                         text.find("StatusCode: 403,") != std::string::npos;
  return (is_denied ? reasons::s3_denied : reasons::s3_failed).of(text).as(Errc::failed);
}

Result<FileSizes> S3::list(const std::string& directory) const {
  const auto objects = objects_in(directory);
  if (!objects) return objects.error();
  FileSizes files = *objects;
  std::erase_if(files, [&](const auto& file) {
    const auto& [name, size] = file;
    if (!name.ends_with(unfinished_suffix)) return is_unfinished_upload(*objects, name);
    return size == 0 ||
           (size == upload_marker.size() && !is_unfinished_upload(*objects, marked_by(name)));
  });
  return files;
}

Result<void> S3::remove(const std::string& place) const {
  if (!place.ends_with(unfinished_suffix)) return remove_object(place);
  const std::string file = marked_by(place);
  const auto objects = objects_in(s3_directory_of(place));
  if (!objects) return objects.error();
  if (!is_unfinished_upload(*objects, s3_name_of(file))) return remove_object(place);
  if (!objects->contains(s3_name_of(file))) {
    // This aborts the multipart upload. Without that permission, a lifecycle rule has to do it.
    static_cast<void>(
        output_of(start({"backend", "cleanup", remote_of(file), "-o", "max-age=-1h"})));
  } else if (auto removed = remove_object(file); !removed) {
    return removed;
  }
  return clear_marker(file);
}

Result<FileSizes> S3::objects_in(const std::string& directory) const {
  const auto lines = output_of(start({"lsf", "--files-only", "--format=sp", remote_of(directory)}));
  if (!lines)
    return reasons::reworded(lines.error(),
                             "cannot list " + directory + ": " + lines.error().context);
  FileSizes files;
  for (std::size_t at = 0, end = 0; (end = lines->find('\n', at)) != std::string::npos;
       at = end + 1) {
    const std::string line = lines->substr(at, end - at);  // "SIZE;NAME"
    files[line.substr(line.find(';') + 1)] = std::strtoull(line.c_str(), nullptr, 10);
  }
  return files;
}

Result<void> S3::remove_object(const std::string& place) const {
  const auto removed = output_of(start({"deletefile", remote_of(place)}));
  if (removed) return {};
  if (removed.error().reason != reasons::s3_failed) return removed.error();
  // This tells a missing object from one that could not be looked up.
  const auto found = output_of(start_on_object("lsf", place));
  if (!found) return found.error();
  return found->empty() ? Result<void>() : removed.error();
}

Result<void> S3::clear_marker(const std::string& place) const {
  const std::string marker = place + unfinished_suffix;
  return remove_object(marker) ? Result<void>() : put(marker, {});
}

Result<S3::Program> S3::start(std::vector<std::string> arguments, int input) const {
  if (const bool is_confined = !blocked_ranges_.empty(); is_confined) {
    if (auto allowed = check_confined_bundle(variables_); !allowed) return allowed.error();
  }
  if (!agentlib::has_program("rclone")) {
    return Error{Errc::unsupported, "S3 needs the program rclone on this machine (package rclone)"};
  }
  auto settings = settings_of_s3(variables_);
  if (!settings) return std::move(settings).error();
  settings->emplace("RCLONE_S3_CHUNK_SIZE",
                    std::to_string(s3_part_mebibytes(expected_bytes_)) + "M");
  // The pauses double, so ten retries take a minute or more.
  settings->emplace("RCLONE_LOW_LEVEL_RETRIES", is_patient_ ? "10" : "5");
  if (is_hurried_)
    arguments.insert(arguments.begin(),
                     {"--contimeout=5s", "--timeout=5s", "--low-level-retries=1"});
  // With --quiet, newer versions do not say why they fail.
  arguments.insert(arguments.begin(), {"rclone", "--log-format="});
  return Subprocess::start({.arguments = std::move(arguments),
                            .environment = *std::move(settings),
                            .input = input,
                            .blocked_ranges = blocked_ranges_});
}

Result<S3::Program> S3::start_with(std::vector<std::string> arguments, ByteView input) const {
  const OwnedFile file(::memfd_create("input", MFD_CLOEXEC));
  if (!file || agentlib::write_all(file.get(), input) != 0 || ::lseek(file.get(), 0, SEEK_SET) != 0)
    return agentlib::system_error("prepare the input of rclone", errno);
  return start(std::move(arguments), file.get());
}

// If an argument names the object and its lookup fails, rclone 1.60 takes it for an empty
// directory.
Result<S3::Program> S3::start_on_object(const char* command, const std::string& place) const {
  return start_with(
      {command, "--files-from-raw=-", "--no-traverse", remote_of(s3_directory_of(place))},
      s3_name_of(place) + "\n");
}

Result<std::string> S3::output_of(const Result<Program>& program) const {
  if (!program) return program.error();
  const KillOnStop killer(stop_, KillProgram{program->get()});
  std::string output;
  char part[4096];
  for (ssize_t size = 0; (size = ::read((*program)->output(), part, sizeof part)) > 0;) {
    output.append(part, static_cast<std::size_t>(size));
  }
  if (auto done = finish(**program); !done) return std::move(done).error();
  return output;
}

}  // namespace cluster::backups
