// Encodes the messages of the admin lane from the lists of their fields. Only types that their
// schema describes in another way have functions here.
#include <array>
#include <span>
#include <utility>
#include <vector>

#include "api/wire/admin_messages.hpp"
#include "api/wire/common_codec.hpp"
#include "api/wire/field_codec.hpp"
#include "api/wire/job_list_codec.hpp"
#include "api/wire/message_json.hpp"
#include "schema/admin.capnp.h"

namespace cluster::wire {
namespace {

namespace admin = schema::admin;

template <class T>
T read_number(Decoding& decoding, std::uint8_t number, std::string_view what) {
  return read_enum(decoding, number, last_value(T{}), what);
}

void write_edit(admin::MemberEdit::Builder out, const MemberEdit& value) {
  if (const auto* add = std::get_if<AddMember>(&value)) {
    write_fields(out.initAdd(), *add);
  } else if (const auto* role = std::get_if<SetMemberRole>(&value)) {
    out.setId(role->id.value());
    out.setSetRole(static_cast<std::uint8_t>(role->role));
  } else if (const auto* endpoint = std::get_if<SetMemberEndpoint>(&value)) {
    out.setId(endpoint->id.value());
    write(out.initSetEndpoint(), endpoint->endpoint);
  } else {
    out.setId(std::get<RemoveMember>(value).id.value());
    out.setRemove();
  }
}

MemberEdit read_edit(Decoding& decoding, admin::MemberEdit::Reader in) {
  const NodeId id(in.getId());
  switch (in.which()) {
    case admin::MemberEdit::NONE: break;
    case admin::MemberEdit::ADD: return read_fields<AddMember>(decoding, in.getAdd());
    case admin::MemberEdit::SET_ROLE:
      return SetMemberRole{.id = id,
                           .role = read_number<MemberRole>(decoding, in.getSetRole(), "role")};
    case admin::MemberEdit::SET_ENDPOINT:
      return SetMemberEndpoint{.id = id, .endpoint = read(decoding, in.getSetEndpoint())};
    case admin::MemberEdit::REMOVE: return RemoveMember{.id = id};
  }
  decoding.fail("a change of a member is of a kind that is not known here");
  return {};
}

void write_change(admin::ChangeAgent::Builder out, const ChangeAgentRequest& value) {
  out.setDrainSeconds(value.drain_seconds);
  out.setAgent(to_text(value.agent.value()));
  if (const auto* service = std::get_if<AgentRecord::Service>(&value.to)) {
    out.setService(static_cast<schema::registry::AgentRecord::Service>(*service));
  } else if (std::holds_alternative<ChangeAgentRequest::Gone>(value.to)) {
    out.setGone();
  } else if (std::holds_alternative<ChangeAgentRequest::GoneWithVolumes>(value.to)) {
    out.setGoneWithVolumes();
  } else if (const auto* labels = std::get_if<AgentLabelChange>(&value.to)) {
    write_fields(out.initLabels(), *labels);
  } else if (const auto& window = std::get<ChangeAgentRequest::Window>(value.to)) {
    write_fields(out.initMaintenance(), *window);
  } else {
    out.setNoMaintenance();
  }
}

ChangeAgentRequest read_change(Decoding& decoding, admin::ChangeAgent::Reader in) {
  using Wire = admin::ChangeAgent;
  ChangeAgentRequest request{.agent = read_id<AgentId>(decoding, in.getAgent(), "agent"),
                             .to = ChangeAgentRequest::Window(),
                             .drain_seconds = in.getDrainSeconds()};
  switch (in.which()) {
    case Wire::SERVICE:
      request.to = read_enum(decoding, in.getService(), AgentRecord::Service::drained, "service");
      return request;
    case Wire::GONE: request.to = ChangeAgentRequest::Gone{}; return request;
    case Wire::GONE_WITH_VOLUMES:
      request.to = ChangeAgentRequest::GoneWithVolumes{};
      return request;
    case Wire::MAINTENANCE:
      request.to =
          ChangeAgentRequest::Window(read_fields<MaintenanceWindow>(decoding, in.getMaintenance()));
      return request;
    case Wire::LABELS:
      request.to = read_fields<AgentLabelChange>(decoding, in.getLabels());
      return request;
    case Wire::NO_MAINTENANCE: return request;
    case Wire::NONE: break;
  }
  decoding.fail("a change of an agent is of a kind that is not known here");
  return request;
}

void write_backup(admin::BackupBegun::Builder out, const BackupBegun& value) {
  out.setCluster(value.cluster.value());
  out.setMember(value.member.value());
  out.setFirst(value.first.value());
  out.setEnd(value.end.value());
  out.setTerm(value.term);
  if (const auto& keys = value.secrets_keys)
    write_texts(out.initSecretsKeys(static_cast<unsigned>(keys->size())), *keys);
  out.setHasSnapshot(value.snapshot.has_value());
  if (!value.snapshot) return;
  out.setSnapshotId(value.snapshot->id);
  out.setSnapshotSize(value.snapshot->size);
  out.setSnapshotChecksum(value.snapshot->checksum);
}

BackupBegun read_backup(Decoding&, admin::BackupBegun::Reader in) {
  BackupBegun begun{.cluster = ClusterUid(in.getCluster()),
                    .member = NodeId(in.getMember()),
                    .first = Position(in.getFirst()),
                    .end = Position(in.getEnd()),
                    .term = in.getTerm(),
                    .snapshot = {}};
  if (in.getHasSnapshot()) {
    begun.snapshot = {.id = in.getSnapshotId(),
                      .size = in.getSnapshotSize(),
                      .checksum = in.getSnapshotChecksum()};
  }
  if (in.hasSecretsKeys()) begun.secrets_keys = read_texts(in.getSecretsKeys());
  return begun;
}

std::string print_token(const JoinToken& token) { return to_string(token); }
std::string print_settings(const ServiceSettings& settings) { return to_json(settings); }

// Tools that know no schedules send no text.
std::string print_schedule(const ScheduleSettings& settings) {
  return settings == ScheduleSettings() ? "" : to_json(settings);
}
Result<ScheduleSettings> parse_schedule(std::string_view json) {
  return json.empty() ? ScheduleSettings() : parse_schedule_settings(json);
}

void write_json_message(capnp::AnyPointer::Builder out, const Shape& shape, const void* value) {
  out.setAs<capnp::Text>(to_text(print_message(shape, value)));
}

void read_json_message(Decoding& decoding, capnp::AnyPointer::Reader in, const Shape& shape,
                       void* value) {
  const auto done = read_message(from_text(in.getAs<capnp::Text>()), shape, value);
  if (!done) decoding.fail(done.error().context);
}

CustomForm job_list_form() {
  using List = capnp::List<schema::registry::JobRecord>;
  using Jobs = std::vector<JobRecord>;
  return {.shape = &shape_of<Jobs>(),
          .write_pointer =
              [](capnp::AnyPointer::Builder out, const void* value) {
                const Jobs& jobs = *static_cast<const Jobs*>(value);
                write_job_list(out.initAs<List>(list_size(jobs)), jobs);
              },
          .read_pointer =
              [](Decoding& decoding, capnp::AnyPointer::Reader in, void* value) {
                for (auto job : in.getAs<List>())
                  static_cast<Jobs*>(value)->push_back(read(decoding, job));
              }};
}

struct JsonForm {
  bool is_request = false;  // Its descriptor says whether it uses the form.
  CustomForm form{};        // Its shape is set later. It is empty for an answer that is not JSON.
};

template <class Entry>
consteval JsonForm json_form_of() {
  using Message = typename Entry::Type;
  JsonForm json{.is_request = !In<Message, AdminAnswers>};
  if constexpr (!In<Message, AdminAnswers> || requires { Entry::is_json; }) {
    json.form.write_pointer = [](capnp::AnyPointer::Builder out, const void* value) {
      write_json_message(out, shape_of<Message>(), value);
    };
    json.form.read_pointer = [](Decoding& decoding, capnp::AnyPointer::Reader in, void* value) {
      read_json_message(decoding, in, shape_of<Message>(), value);
    };
  }
  return json;
}

// `all` has an element for each alternative of `AdminBody`.
void add_json_forms(std::span<const JsonForm> all, std::vector<CustomForm>& forms) {
  AdminBody body;
  for (std::size_t i = 0; i < all.size(); ++i) {
    if (all[i].form.write_pointer == nullptr) continue;
    body.reset(i);
    if (all[i].is_request && !describe_request(body).is_json) continue;
    forms.emplace_back(all[i].form).shape = shape_of<AdminBody>().members[i].shape;
  }
}

template <class... Entries>
std::vector<CustomForm> admin_forms(const NamedTypes<Entries...>&) {
  std::vector<CustomForm> forms{
      job_list_form(),
      struct_form<MemberEdit, admin::MemberEdit, write_edit, read_edit>(),
      struct_form<ChangeAgentRequest, admin::ChangeAgent, write_change, read_change>(),
      struct_form<BackupBegun, admin::BackupBegun, write_backup, read_backup>(),
      text_form<JoinToken, print_token, parse_join_token>(),
      text_form<ServiceSettings, print_settings, parse_service_settings>(),
      text_form<ScheduleSettings, print_schedule, parse_schedule>()};
  static constexpr std::array json{json_form_of<Entries>()...};
  add_json_forms(json, forms);
  return forms;
}

// Bulk data is announced to the encoder, which would otherwise copy it twice.
unsigned expected_words(const AdminBody& body) {
  const Shape& bodies = shape_of<AdminBody>();
  std::size_t size = 0;
  for (const ShapeMember& field : bodies.members[bodies.count(&body)].shape->members) {
    if (field.shape->kind == Shape::Kind::bytes)
      size += field.shape->text(field.in(bodies.content(&body))).size();
  }
  return usual_words_max + static_cast<unsigned>(size / sizeof(capnp::word));
}

const FieldCodec& admin_codec() {
  // These are never destroyed, like the description.
  static const auto& forms = *new std::vector<CustomForm>(admin_forms(AdminBodies()));
  static const FieldCodec& codec =
      *new FieldCodec(shape_of<AdminMessage>(), capnp::Schema::from<admin::AdminMessage>(), forms);
  return codec;
}

}  // namespace

Bytes encode(const AdminMessage& message) {
  return encode_as<admin::AdminMessage>(
      [&](auto root) { admin_codec().write(std::move(root), &message); },
      expected_words(message.body));
}

Result<AdminMessage> decode_admin_message(ByteView bytes) {
  return decode_as<admin::AdminMessage>(bytes, Errc::protocol, "message on the admin lane",
                                        [](auto in, Decoding& decoding) {
                                          AdminMessage message;
                                          admin_codec().read(decoding, in, &message);
                                          return message;
                                        });
}

VariantKinds AdminBodyTypes::kinds() { return kinds_of(AdminBodies()); }

}  // namespace cluster::wire
