#include "master/state/command_codec.hpp"

#include <array>
#include <memory>
#include <utility>
#include <variant>

#include "api/model/format.hpp"
#include "api/wire/common_codec.hpp"
#include "api/wire/field_codec.hpp"
#include "base/bytes/compression.hpp"
#include "master/state/task_batch_codec.hpp"
#include "schema/registry.capnp.h"

namespace cluster {
namespace {

namespace stored = schema::registry;
using wire::Decoding;

// When it is decompressed.
constexpr std::size_t unpacked_size_max = 16u << 20;

const wire::FieldCodec& command_codec();

ClusterCommand read_command(stored::Command::Reader in, Decoding& decoding) {
  ClusterCommand command;
  command_codec().read(decoding, in, &command);
  if (const auto* begin = std::get_if<BeginTerm>(&command)) {
    if (begin->term == 0 || !begin->leader) {
      decoding.fail("a term begins without number or leader");
    }
  }
  const auto check_key = [&](const TaskKey& key) {
    if (!key.framework || !key.task) decoding.fail("a task is named without framework or id");
  };
  if (const auto* launch = std::get_if<LaunchTask>(&command)) check_key(launch->task.key);
  if (const auto* kill = std::get_if<KillTask>(&command)) check_key(kill->key);
  if (const auto* end = std::get_if<EndTask>(&command)) check_key(end->key);
  if (const auto* known = std::get_if<AcknowledgeTask>(&command)) check_key(known->key);
  if (const auto* batch = std::get_if<LaunchTasks>(&command)) {
    for (const TaskRecord& task : batch->tasks) check_key(task.key);
  }
  if (const auto* batch = std::get_if<EndTasks>(&command)) {
    for (const TaskKey& key : batch->acknowledged) check_key(key);
    for (const EndTask& one : batch->ends) check_key(one.key);
  }
  return command;
}

// Most entries launch or end a task, so these commands have functions of their own.
void write_launch(stored::TaskRecord::Builder out, const LaunchTask& command) {
  wire::write(out, command.task);
}
LaunchTask read_launch(Decoding& decoding, stored::TaskRecord::Reader in) {
  return {.task = wire::read(decoding, in)};
}

void write_audited(stored::Audited::Builder out, const Audited& command) {
  out.setWho(wire::to_text(command.who));
  out.setWhat(wire::to_text(command.what));
  out.setAt(wire::to_wire(command.at));
  if (!command.from.empty()) out.setFrom(wire::to_text(command.from));
  if (command.receipt) wire::write_fields(out.initReceipt(), *command.receipt);
  if (command.expected) wire::write_fields(out.initExpected(), *command.expected);
  if (command.terms) wire::write_fields(out.initTerms(), *command.terms);
  command_codec().write(out.initCommand(), &command.command->command);
}
Audited read_audited(Decoding& decoding, stored::Audited::Reader in) {
  AnyCommand inner;
  switch (in.getCommand().which()) {
    case stored::Command::AUDITED:
    case stored::Command::BEGIN_TERM:
    case stored::Command::END_TASKS:
    case stored::Command::LAUNCH_TASKS:
    case stored::Command::RAISE_FORMAT:
      decoding.fail("it holds a command that nobody asks for");
      break;
    default: inner.command = read_command(in.getCommand(), decoding);
  }
  Audited command{.who = wire::from_text(in.getWho()),
                  .what = wire::from_text(in.getWhat()),
                  .at = wire::read_wall_time(decoding, in.getAt()),
                  .command = std::make_shared<const AnyCommand>(std::move(inner)),
                  .from = wire::from_text(in.getFrom())};
  if (in.hasReceipt())
    command.receipt = wire::read_fields<ChangeReceipt>(decoding, in.getReceipt());
  if (in.hasExpected())
    command.expected = wire::read_fields<ExpectedRevision>(decoding, in.getExpected());
  if (in.hasTerms()) command.terms = wire::read_fields<ReceiptTerms>(decoding, in.getTerms());
  return command;
}

const wire::FieldCodec& command_codec() {
  static const std::array forms{
      wire::struct_form<LaunchTask, stored::TaskRecord, write_launch, read_launch>(),
      wire::struct_form<EndTask, stored::EndTask, registry::write_end, registry::read_end>(),
      wire::struct_form<LaunchTasks, stored::LaunchTasks, registry::write_launches,
                        registry::read_launches>(),
      wire::struct_form<EndTasks, stored::EndTasks, registry::write_ends, registry::read_ends>(),
      wire::struct_form<Audited, stored::Audited, write_audited, read_audited>()};
  // This is never destroyed, like the description.
  static const wire::FieldCodec& codec = *new wire::FieldCodec(
      shape_of<ClusterCommand>(), capnp::Schema::from<stored::Command>(), forms);
  return codec;
}

// A message that outgrows this estimate is built twice.
unsigned words_expected_of(const ClusterCommand& command) {
  constexpr unsigned words_of_task = 48;
  if (const auto* batch = std::get_if<LaunchTasks>(&command))
    return 4 * wire::usual_words_max + words_of_task * wire::list_size(batch->tasks);
  const auto* batch = std::get_if<EndTasks>(&command);
  if (batch == nullptr) return wire::usual_words_max;
  return words_of_task * (1 + wire::list_size(batch->ends) + wire::list_size(batch->acknowledged));
}

}  // namespace

Bytes encode(const ClusterCommand& command) {
  return wire::encode_as<stored::Command>(
      [&](stored::Command::Builder root) { command_codec().write(std::move(root), &command); },
      words_expected_of(command));
}

Bytes encode_entry(const ClusterCommand& command, std::size_t size_max) {
  Bytes entry = encode(command);
  if (entry.size() <= size_max) return entry;
  if (entry.size() > unpacked_size_max) return entry;  // No master could read it.
  Bytes smaller = compress(entry.view());
  return smaller.empty() ? entry : smaller;
}

Result<ClusterCommand> decode_registry_command(ByteView bytes) {
  // An encoded command never begins like this: it would have billions of segments.
  Result<Bytes> whole = Bytes();
  if (is_compressed(bytes)) {
    whole = decompress(bytes, unpacked_size_max);
    if (!whole) return std::move(whole).error();
    bytes = whole->view();
  }
  auto command =
      wire::decode_as<stored::Command>(bytes, Errc::corrupt, "registry command", read_command);
  const auto* raise = command ? std::get_if<RaiseFormat>(&*command) : nullptr;
  if (raise != nullptr) {
    if (auto known = registry::check_format(raise->format, raise->by); !known) {
      return std::move(known).error();
    }
  }
  return command;
}

}  // namespace cluster
