// The routes of `docker cp`, `export` and `diff`. Archives pass through the master without being
// stored or unpacked.
#include <algorithm>
#include <chrono>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "adapters/docker/engine/container_files.hpp"
#include "adapters/docker/engine/container_runs.hpp"
#include "adapters/docker/engine/routes.hpp"
#include "agentlib/files/decompressed.hpp"
#include "agentlib/files/plain_tar_reader.hpp"
#include "base/text/base64.hpp"
#include "base/text/parse.hpp"
#include "cluster/text.hpp"

namespace cluster::docker {
namespace {

std::string archive_path(const Request& request) {
  const std::string path = query_text(request.query, "path");
  return path.starts_with('/') ? path : "/" + path;
}

Result<void> upload_archive(Request& request, const ExecSession& session) {
  const auto plain = agentlib::Decompressed::open(streamed_body(request), request.stop);
  if (!plain) return plain.error();
  for (std::string part(256 << 10, 0);;) {
    const auto size = (*plain)->read(part.data(), part.size(), request.stop);
    if (!size) return size.error();
    if (*size == 0) break;
    if (auto sent = request.client.exec_api().write(session, Bytes(part.substr(0, *size))).get();
        !sent)
      return sent;
  }
  if (auto complete = (*plain)->finish(request.stop); !complete) return complete;
  return request.client.exec_api().close_input(session).get();
}

Result<void> run_archive(Request& request, const std::string& task, const std::string& path,
                         const TaskArchiveOptions& options, const ArchiveSink& on_output) {
  const auto session = request.client.exec_api().start_archive(task, path, options).get();
  if (!session) return session.error();
  Result<void> result = options.extract ? upload_archive(request, *session) : Result<void>();
  auto events = request.client.exec_api().output(*session);
  for (std::string problems; result;) {
    const auto next = events.next().get();
    if (!next) result = next.error();
    if (!next || !*next) break;
    const ExecEvent& event = **next;
    if (!event.output.empty()) result = on_output(event.output.view());
    problems += event.error.view();
    if (event.exit == TaskExit{.code = 2} && problems.find("Not a directory") == problems.npos) {
      result = Error{Errc::not_found,
                     "Could not find the file " + path + " in container " + request.name};
    } else if (event.has_ended && event.exit != TaskExit()) {
      result = Error{event.exit ? Errc::invalid_argument : Errc::failed,
                     std::string(without_spaces(problems)) + event.message};
    }
  }
  static_cast<void>(lasting_client(request).exec_api().close(*session).get());
  return result;
}

// Devices and sockets have no header.
Result<std::optional<agentlib::TarEntry>> archive_header_of(Request& request,
                                                            const std::string& task,
                                                            const std::string& path) {
  std::string bytes;
  const auto read =
      run_archive(request, task, path, {.header_only = true}, [&](std::string_view part) {
        bytes += part;
        return Result<void>();
      });
  if (!read) return read.error();
  agentlib::PlainTarReader archive([&](char* to, std::size_t size) -> Result<std::size_t> {
    const std::size_t count = bytes.copy(to, size);
    bytes.erase(0, count);
    return count;
  });
  return archive.next();
}

// Follows all links of the path inside the container. As in Docker, the result need not exist.
Result<std::string> resolve_archive_path(Request& request, const std::string& task) {
  constexpr int lookups_max = 100;
  std::vector<std::string> rest = split<std::string>(archive_path(request), "/");
  std::ranges::reverse(rest);
  std::string resolved;
  for (int lookups = 0; !rest.empty();) {
    const std::string name = std::move(rest.back());
    rest.pop_back();
    if (name == ".." && !resolved.empty()) resolved.resize(resolved.rfind('/'));
    if (name.empty() || name == "." || name == "..") continue;
    if (++lookups > lookups_max)
      return Error{Errc::failed, "too many links in " + archive_path(request)};
    const auto header = archive_header_of(request, task, resolved + "/" + name);
    if (!header && header.error().code != Errc::not_found) return header.error();
    if (!header || !*header || (*header)->kind != agentlib::TarKind::symbolic_link) {
      resolved += "/" + name;
      continue;
    }
    if ((*header)->link.starts_with('/')) resolved.clear();
    const std::vector<std::string> names = split<std::string>((*header)->link, "/");
    rest.insert(rest.end(), names.rbegin(), names.rend());
  }
  return resolved.empty() ? "/" : resolved;
}

Result<Reply> stat_archive_path(Request& request, const std::string& task) {
  const auto first = archive_header_of(request, task, archive_path(request));
  if (!first) return first.error();
  if (!*first)
    return Error{Errc::invalid_argument, archive_path(request) + " is a device or a socket"};
  const agentlib::TarEntry& entry = **first;
  const auto target = entry.link.empty() ? std::string() : resolve_archive_path(request, task);
  if (!target) return target.error();
  std::uint32_t mode = entry.mode & 0777;  // The other bits are those of Go's FileMode.
  if (entry.kind == agentlib::TarKind::directory) mode |= 1U << 31;
  if (entry.kind == agentlib::TarKind::symbolic_link) mode |= 1U << 27;
  if (entry.kind == agentlib::TarKind::fifo) mode |= 1U << 25;
  const std::chrono::seconds modified(std::clamp<std::int64_t>(entry.modified, 0, UINT32_MAX));
  std::string header;
  append_base64(printed(Json{{"name", entry.path.substr(0, entry.path.find('/'))},
                             {"size", entry.size},
                             {"mode", mode},
                             {"mtime", time_text(WallTime(modified))},
                             {"linkTarget", *target}}),
                header);
  return Reply{.content_type = "application/x-tar",
               .headers = {{"X-Docker-Container-Path-Stat", header}}};
}

Result<Reply> serve_archive(Request& request, const Container& container) {
  if (query_text(request.query, "path").empty())
    return Error{Errc::invalid_argument, "bad parameter: path cannot be empty"};
  if (auto allowed = request.exchange.require(Right::exec); !allowed) return allowed.error();
  const std::string& method = request.exchange.request().method;
  return with_container_files(request, container, [&](const std::string& task) -> Result<Reply> {
    if (method == "PUT") {
      const TaskArchiveOptions options{.extract = true,
                                       .as_user = query_flag(request.query, "copyUIDGID")};
      if (auto done =
              run_archive(request, task, archive_path(request), options, response_sink(request));
          !done)
        return done.error();
      return empty_reply(200);
    }
    auto head = stat_archive_path(request, task);
    if (!head || method == "HEAD") return head;
    request.exchange.begin_stream(*head);
    if (!run_archive(request, task, archive_path(request), {}, response_sink(request)))
      request.exchange.abort();
    return streamed_reply();
  });
}

Result<Reply> export_container(Request& request, const Container& container) {
  if (auto allowed = request.exchange.require(Right::exec); !allowed) return allowed.error();
  return with_container_files(request, container, [&](const std::string& task) -> Result<Reply> {
    request.exchange.begin_stream({.content_type = "application/x-tar"});
    if (!export_task(request, task, response_sink(request))) request.exchange.abort();
    return streamed_reply();
  });
}

Result<Reply> get_container_changes(Request& request, const Container& container) {
  return read_container_files(request, container, [&](const std::string& task) -> Result<Reply> {
    const auto changes = request.client.task_api().file_changes(task).get();
    if (!changes) return changes.error();
    Json rows = Json::array();
    for (const FileChange& one : *changes)
      rows.push_back({{"Path", std::string(one.path.view())},
                      {"Kind", one.kind == "changed" ? 0
                               : one.kind == "added" ? 1
                                                     : 2}});
    return json_reply(rows);
  });
}

}  // namespace

ArchiveSink response_sink(Request& request) {
  return [&request](std::string_view part) -> Result<void> {
    if (request.exchange.write(part)) return {};
    return Error{Errc::cancelled, "the client has left"};
  };
}

Result<void> export_task(Request& request, const std::string& task, const ArchiveSink& sink) {
  return run_archive(request, task, "/", {.skip_mounts = true}, sink);
}

Result<Reply> read_container_files(Request& request, const Container& container,
                                   const std::function<Result<Reply>(const std::string&)>& use) {
  constexpr std::chrono::seconds end_report_time{3};
  if (auto allowed = request.exchange.require(Right::exec); !allowed) return allowed.error();
  auto reply = with_container_files(request, container, use);
  if (reply || !container.is_running() ||
      !request.client.with({.timeout = end_report_time})
           .job_api()
           .wait(handle_of_job(request, container.job()))
           .get())
    return reply;
  const auto ended = find_container(request, container.id);
  return ended ? with_container_files(request, *ended, use) : reply;
}

Routes archive_routes() {
  return {{"HEAD", "/containers/*/archive", on_container<serve_archive>},
          {"GET", "/containers/*/archive", on_container<serve_archive>},
          {"GET", "/containers/*/export", on_container<export_container>},
          {"GET", "/containers/*/changes", on_container<get_container_changes>},
          {"PUT", "/containers/*/archive", on_container<serve_archive>}};
}

}  // namespace cluster::docker
