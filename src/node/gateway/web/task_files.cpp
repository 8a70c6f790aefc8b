#include "node/gateway/web/task_files.hpp"

#include <algorithm>
#include <utility>

#include "api/wire/monitor_messages.hpp"
#include "base/text/parse.hpp"
#include "master/agent_token.hpp"
#include "master/driver.hpp"
#include "master/operator/queries/task_query.hpp"
#include "master/operator/queries/tasks_of_view.hpp"
#include "master/replica/driver.hpp"
#include "node/gateway/web/lists/objects.hpp"
#include "node/gateway/web/response_tables.hpp"

namespace cluster::gateway {

struct OutputResponse {
  std::string_view data;
  std::uint64_t offset;
  bool ended;
};

struct DirectoryResponse {
  std::string path;
  std::vector<wire::FileRow> entries;
};

namespace {

constexpr std::uint32_t part_size_max = 256 * 1024;
constexpr std::int64_t output_wait_max = 30;  // Seconds.
constexpr Duration patience = std::chrono::seconds(5);

std::optional<std::int64_t> number_in(const WebCall& call, const char* name) {
  const std::string text = call.parameter(name);
  return text.empty() ? 0 : to_number<std::int64_t>(text);
}

bool continues_character(char c) { return (static_cast<unsigned char>(c) & 0xc0) == 0x80; }

// Returns how many bytes at the end begin a character of UTF-8 that is not complete.
std::size_t open_character(std::string_view text) {
  for (std::size_t back = 1; back <= std::min<std::size_t>(text.size(), 3); ++back) {
    const auto first = static_cast<unsigned char>(text[text.size() - back]);
    if (continues_character(static_cast<char>(first))) continue;
    const std::size_t size = first >= 0xf0 ? 4 : first >= 0xe0 ? 3 : first >= 0xc0 ? 2 : 1;
    return size > back ? back : 0;
  }
  return 0;
}

// Parts may begin and end within a character, so what is cut off there belongs to the next part.
std::string output_json(const wire::LogChunk& chunk, bool may_begin_anywhere) {
  std::string_view data = chunk.data.view();
  std::uint64_t offset = chunk.offset;
  for (int i = 0; may_begin_anywhere && i < 3 && !data.empty() && continues_character(data[0]);
       ++i) {
    data.remove_prefix(1);
    ++offset;
  }
  const std::size_t rest = chunk.ended ? 0 : open_character(data);
  if (rest < data.size()) data.remove_suffix(rest);
  return output_table().json({data, offset, chunk.ended});
}

const char* kind_of(const wire::FileRow& file) {
  constexpr std::uint32_t kind_bits = 0170000;  // This is S_IFMT in stat(2).
  switch (file.mode & kind_bits) {
    case 0100000: return "file";
    case 0040000: return "directory";
    case 0120000: return "link";
    default: return "other";
  }
}

const FieldTable<wire::FileRow>& directory_entry_table() {
  using Row = wire::FileRow;
  static const auto& table =
      *new FieldTable<Row>("DirectoryEntry", "A file of a sandbox.",
                           {{"name", &Row::name},
                            {"type", [](const Row& row) { return kind_of(row); },
                             SchemaType{"=file,directory,link,other"}},
                            {"size", &Row::size},
                            {"modified", &Row::modified}});
  return table;
}

}  // namespace

const FieldTable<DirectoryResponse>& directory_table() {
  using Row = DirectoryResponse;
  static const auto& table = *new FieldTable<Row>(
      "Directory", "A directory of a sandbox.",
      {{"path", &Row::path}, {"entries", &Row::entries, directory_entry_table()}});
  return table;
}

const FieldTable<OutputResponse>& output_table() {
  using Row = OutputResponse;
  static const auto& table =
      *new FieldTable<Row>("OutputPart", "Output as text. The next part has the offset `end`.",
                           {{"data", &Row::data},
                            {"offset", &Row::offset},
                            {"end", [](const Row& row) { return row.offset + row.data.size(); }},
                            {"ended", &Row::ended}});
  return table;
}

TaskFiles::TaskFiles(const MasterParts& parts)
    : parts_(parts),
      // The token proves to agents that a master asks, where it shows no certificate.
      agents_(parts.host, {parts.master.own_endpoint()}, std::nullopt,
              master::token_for_agents(parts.host, parts.master)),
      downloads_(parts.host, agents_) {}

std::optional<TaskFiles::Place> TaskFiles::find(const WebCall& call, Right right,
                                                bool reads_log) const {
  const ClusterState& state = parts_.registry.state();
  const TaskKey key{FrameworkId(call.path[1]), TaskId(call.path[2])};
  const auto task = operators::task_for(state, call.caller, right, key);
  if (!task) {
    call.refuse(task.error());
    return std::nullopt;
  }
  wire::TaskRow files;
  operators::locate_task_files(state.tables(), **task, files);
  const bool asks_holder = files.holder && (reads_log || files.is_agent_gone);
  const AgentRecord* agent = state.find(asks_holder ? files.holder : (*task)->agent);
  if (agent == nullptr) {
    call.refuse(Errc::not_found, "the task's agent is not known any more");
    return std::nullopt;
  }
  return Place{.task = key, .agent = *agent};
}

void TaskFiles::respond_output(const WebCall& call) {
  const auto place = find(call, Right::output, true);
  if (!place) return;
  const std::string file = call.parameter("file");
  const auto offset = number_in(call, "offset");
  const auto wait = number_in(call, "wait");
  const auto size = number_in(call, "size");
  if (!offset || !wait || !size || *size < 0) {
    return call.refuse(Errc::invalid_argument, "offset, wait and size are whole numbers");
  }
  if (!file.empty() && file != "stdout" && file != "stderr") {
    return call.refuse(Errc::invalid_argument, "file is stdout or stderr; others are downloads");
  }
  wire::ReadTaskLog read{
      .framework = place->task.framework,
      .task = place->task.task,
      .standard_error = file == "stderr",
      .size_max = *size == 0
                      ? part_size_max
                      : static_cast<std::uint32_t>(std::min<std::int64_t>(*size, part_size_max)),
      .wait = std::chrono::seconds(std::clamp<std::int64_t>(*wait, 0, output_wait_max)),
      .container = call.parameter("container")};
  if (*offset >= 0) {
    read.offset = static_cast<std::uint64_t>(*offset);
    return read_output(call, *place, std::move(read));
  }
  // The last part is wanted, so ask where the output ends.
  wire::ReadTaskLog end = read;
  end.only_new = true;
  end.wait = {};
  agents_.ask_agent(place->target(), std::move(end), patience)
      .then(lifeline_.guard(
          [this, call, place = *place, read = std::move(read),
           size = 0 - static_cast<std::uint64_t>(*offset)](Result<wire::AdminBody> body) mutable {
            const auto chunk = admin::expect<wire::LogChunk>(std::move(body));
            if (!chunk) return call.refuse(chunk.error());
            read.offset = chunk->offset - std::min(chunk->offset, size);
            read_output(call, place, std::move(read));
          }));
}

void TaskFiles::read_output(const WebCall& call, const Place& place, wire::ReadTaskLog read) {
  const bool begins_anywhere = call.parameter("offset").starts_with('-') && read.offset > 0;
  const Duration time = read.wait + patience;
  agents_.ask_agent(place.target(), std::move(read), time)
      .then([call, begins_anywhere](Result<wire::AdminBody> body) {
        const auto chunk = admin::expect<wire::LogChunk>(std::move(body));
        if (!chunk) return call.refuse(chunk.error());
        call.respond(output_json(*chunk, begins_anywhere));
      });
}

void TaskFiles::respond_usage(const WebCall& call) {
  const auto place = find(call, Right::view);
  if (!place) return;
  agents_.ask_agent(place->target(), wire::GetUsage{}, patience)
      .then([call, place = *place](Result<wire::AdminBody> body) {
        const auto usage = admin::expect<wire::UsageRows>(std::move(body));
        if (!usage) return call.refuse(usage.error());
        const auto found = std::ranges::find_if(usage->rows, [&](const TaskUsage& one) {
          return TaskKey{one.framework, one.task} == place.task;
        });
        if (found == usage->rows.end()) {
          return call.refuse(Errc::not_found, "the task does not run");
        }
        call.respond(usage_json(*found, place.agent.hostname));
      });
}

void TaskFiles::respond_files(const WebCall& call) {
  const auto place = find(call, Right::output);
  if (!place) return;
  wire::ListFiles list{
      .framework = place->task.framework, .task = place->task.task, .path = call.parameter("path")};
  agents_.ask_agent(place->target(), list, patience)
      .then([call, path = list.path](Result<wire::AdminBody> body) {
        const auto files = admin::expect<wire::FileRows>(std::move(body));
        if (!files) return call.refuse(files.error());
        call.respond(directory_table().json({path, files->rows}));
      });
}

void TaskFiles::respond_download(const WebCall& call) {
  const auto place = find(call, Right::output);
  if (!place) return;
  downloads_.start(call, place->target(),
                   {.framework = place->task.framework,
                    .task = place->task.task,
                    .path = call.parameter("path")});
}

}  // namespace cluster::gateway
