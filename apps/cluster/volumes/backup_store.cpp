#include "volumes/backup_store.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <utility>

#include "agentlib/files/subprocess.hpp"
#include "masters/stream_file.hpp"

namespace cluster::app {
namespace {

using agentlib::OwnedFile;
using agentlib::Subprocess;

constexpr std::string_view s3_scheme = "s3://";

bool is_in_s3(const std::string& place) { return place.starts_with(s3_scheme); }
std::string remote_of(const std::string& place) { return ":s3:" + place.substr(s3_scheme.size()); }

// Returns rclone's environment. Variables of its own replace what follows from those of AWS.
Result<std::map<std::string, std::string>> settings_of_s3() {
  std::map<std::string, std::string> given;
  for (char** entry = ::environ; *entry != nullptr; ++entry) {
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
  const std::string endpoint = first_of("AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL");
  given.insert({{"RCLONE_CONFIG", "/dev/null"},
                {"RCLONE_S3_ENV_AUTH", "true"},
                {"RCLONE_S3_ENDPOINT", endpoint},
                {"RCLONE_S3_PROVIDER", endpoint.empty() ? "AWS" : "Other"},
                {"RCLONE_S3_REGION", first_of("AWS_REGION", "AWS_DEFAULT_REGION")},
                {"RCLONE_S3_NO_CHECK_BUCKET", "true"},  // It would create a misspelt one.
                {"RCLONE_S3_CHUNK_SIZE", "32M"},        // An object has at most 10,000 parts.
                {"RCLONE_S3_UPLOAD_CONCURRENCY", "2"},
                {"RCLONE_RETRIES", "1"},  // Each request is repeated, but not the whole stream.
                {"RCLONE_LOW_LEVEL_RETRIES", "5"}});
  return given;
}

Result<std::unique_ptr<Subprocess>> start_rclone(std::vector<std::string> arguments,
                                                 int input = -1) {
  if (!agentlib::has_program("rclone")) {
    return Error{Errc::unsupported, "S3 needs the program rclone on this machine (package rclone)"};
  }
  auto settings = settings_of_s3();
  if (!settings) return std::move(settings).error();
  arguments.insert(arguments.begin(), {"rclone", "--quiet", "--log-format="});
  return Subprocess::start(
      {.arguments = std::move(arguments), .environment = *std::move(settings), .input = input});
}

// Returns its output.
Result<std::string> run_rclone(std::vector<std::string> arguments) {
  const auto program = start_rclone(std::move(arguments));
  if (!program) return program.error();
  std::string output;
  char part[4096];
  for (ssize_t size = 0; (size = ::read((*program)->output(), part, sizeof part)) > 0;) {
    output.append(part, static_cast<std::size_t>(size));
  }
  if (auto done = (*program)->finish(); !done) return std::move(done).error();
  return output;
}

Result<bool> is_stored_in_s3(const std::string& place) {
  const std::size_t name = place.rfind('/') + 1;
  const auto names = list_backups(place.substr(0, name));
  if (!names) return names.error();
  return std::ranges::count(*names, place.substr(name)) > 0;
}

// rclone takes the death of this program for the end of the data, so the object gets its name
// later.
class S3Upload final : public StreamSink {
 public:
  S3Upload(std::string place, OwnedFile pipe, std::unique_ptr<Subprocess> program)
      : place_(std::move(place)), pipe_(std::move(pipe)), program_(std::move(program)) {}
  static std::string unfinished(const std::string& place) { return remote_of(place) + ".writing"; }

  Result<void> write(ByteView data) override {
    auto written = agentlib::write_whole(pipe_.get(), data);
    if (written) return {};
    auto ended = program_->finish();
    return ended ? written : ended;
  }
  Result<void> finish() override {
    pipe_.close();
    if (auto done = program_->finish(); !done) return done;
    const auto named = run_rclone({"moveto", unfinished(place_), remote_of(place_)});
    return named ? Result<void>() : named.error();
  }

 private:
  const std::string place_;
  OwnedFile pipe_;
  std::unique_ptr<Subprocess> program_;
};

class S3Download final : public StreamSource {
 public:
  explicit S3Download(std::unique_ptr<Subprocess> program) : program_(std::move(program)) {}
  int file() const override { return program_->output(); }
  Result<void> finish() override { return program_->finish(); }

 private:
  std::unique_ptr<Subprocess> program_;
};

class BackupFile final : public StreamSink {
 public:
  explicit BackupFile(std::unique_ptr<StreamFile> file) : file_(std::move(file)) {}
  Result<void> write(ByteView data) override { return file_->write(data); }
  Result<void> finish() override { return file_->finish(); }

 private:
  std::unique_ptr<StreamFile> file_;
};

class BackupOutput final : public StreamSink {
 public:
  Result<void> write(ByteView data) override { return agentlib::write_whole(STDOUT_FILENO, data); }
  Result<void> finish() override { return {}; }
};

class BackupInput final : public StreamSource {
 public:
  explicit BackupInput(OwnedFile file) : file_(std::move(file)) {}
  int file() const override { return file_.get(); }
  Result<void> finish() override { return {}; }

 private:
  OwnedFile file_;
};

}  // namespace

bool holds_backups(const std::string& place) {
  if (place.ends_with('/')) return true;
  if (is_in_s3(place)) return place.find('/', s3_scheme.size()) == place.npos;
  std::error_code ignored;
  return place != "-" && std::filesystem::is_directory(place, ignored);
}

std::string place_within(const std::string& directory, const std::string& name) {
  return directory + (directory.ends_with('/') ? "" : "/") + name;
}

Result<std::unique_ptr<StreamSink>> create_backup(const std::string& place) {
  using Sink = std::unique_ptr<StreamSink>;
  std::signal(SIGPIPE, SIG_IGN);
  if (place == "-") {
    if (::isatty(STDOUT_FILENO) == 0) return Sink(std::make_unique<BackupOutput>());
    return Error{Errc::invalid_argument, "a backup is nothing for a terminal; name a file"};
  }
  if (!is_in_s3(place)) {
    auto file = StreamFile::create(place);
    if (!file) return std::move(file).error();
    return Sink(std::make_unique<BackupFile>(*std::move(file)));
  }
  const auto exists = is_stored_in_s3(place);
  if (!exists) return exists.error();
  if (*exists) return Error{Errc::already_exists, place + " is there already; name another object"};
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return agentlib::system_error("create a pipe", errno);
  const OwnedFile input(ends[0]);
  OwnedFile pipe(ends[1]);
  auto program = start_rclone({"rcat", S3Upload::unfinished(place)}, input.get());
  if (!program) return std::move(program).error();
  return Sink(std::make_unique<S3Upload>(place, std::move(pipe), *std::move(program)));
}

Result<std::unique_ptr<StreamSource>> open_backup(const std::string& place) {
  using Source = std::unique_ptr<StreamSource>;
  if (!is_in_s3(place)) {
    OwnedFile file(place == "-" ? ::dup(STDIN_FILENO)
                                : ::open(place.c_str(), O_RDONLY | O_NOCTTY | O_CLOEXEC));
    if (!file) return agentlib::system_error("open " + place, errno);
    return Source(std::make_unique<BackupInput>(std::move(file)));
  }
  // rclone takes a missing object for an empty directory.
  const auto exists = is_stored_in_s3(place);
  if (!exists) return exists.error();
  if (!*exists) return Error{Errc::not_found, "there is no object " + place};
  auto program = start_rclone({"cat", remote_of(place)});
  if (!program) return std::move(program).error();
  return Source(std::make_unique<S3Download>(*std::move(program)));
}

Result<std::vector<std::string>> list_backups(const std::string& directory) {
  std::vector<std::string> names;
  if (is_in_s3(directory)) {
    const auto lines = run_rclone({"lsf", "--files-only", remote_of(directory)});
    if (!lines)
      return Error{lines.error().code, "cannot list " + directory + ": " + lines.error().context};
    for (std::size_t at = 0, end = 0; (end = lines->find('\n', at)) != lines->npos; at = end + 1) {
      names.push_back(lines->substr(at, end - at));
    }
    return names;
  }
  std::error_code error;
  for (std::filesystem::directory_iterator at(directory, error), end; !error && at != end;
       at.increment(error)) {
    names.push_back(at->path().filename().string());
  }
  if (error) return agentlib::system_error("list " + directory, error.value());
  return names;
}

Result<void> remove_backup(const std::string& place) {
  if (is_in_s3(place)) {
    const auto removed = run_rclone({"deletefile", remote_of(place)});
    return removed ? Result<void>() : removed.error();
  }
  if (::unlink(place.c_str()) != 0) return agentlib::system_error("remove " + place, errno);
  return {};
}

}  // namespace cluster::app
