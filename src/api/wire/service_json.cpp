#include "api/model/service.hpp"
#include "api/wire/event_messages.hpp"
#include "api/wire/migration_messages.hpp"
#include "api/wire/pool_messages.hpp"
#include "api/wire/project_messages.hpp"
#include "api/wire/resource_messages.hpp"
#include "api/wire/schedule_messages.hpp"
#include "api/wire/service_messages.hpp"
#include "base/field_json.hpp"
#include "base/text/json_text.hpp"

namespace cluster::wire {

template <class Message>
std::string to_json(const Message& message) {
  return printed(fields::json_of(message));
}

template <class Message>
Result<Message> parse_message(std::string_view json) {
  auto object = fields::parse_object(json, "the message's fields");
  if (!object) return std::move(object).error();
  Message message;
  fields::Reader reader("field", fields::Unknown::ignore);
  reader.read(*object, message);
  if (reader.problem.empty()) return message;
  return Error{Errc::protocol, reader.place + ": " + reader.problem};
}

#define CLUSTER_JSON_MESSAGE(Message)           \
  template std::string to_json(const Message&); \
  template Result<Message> parse_message<Message>(std::string_view)

CLUSTER_JSON_MESSAGE(GetServices);
CLUSTER_JSON_MESSAGE(ChangeServiceRequest);
CLUSTER_JSON_MESSAGE(ServiceRow);
CLUSTER_JSON_MESSAGE(ServiceRows);
CLUSTER_JSON_MESSAGE(GetInstances);
CLUSTER_JSON_MESSAGE(InstanceRow);
CLUSTER_JSON_MESSAGE(InstanceRows);
CLUSTER_JSON_MESSAGE(NetworkRow);
CLUSTER_JSON_MESSAGE(ExposedService);
CLUSTER_JSON_MESSAGE(GetExplanation);
CLUSTER_JSON_MESSAGE(Explanation);
CLUSTER_JSON_MESSAGE(Deployed);
CLUSTER_JSON_MESSAGE(PlanAnswer);
CLUSTER_JSON_MESSAGE(GetEventHistory);
CLUSTER_JSON_MESSAGE(EventHistory);
CLUSTER_JSON_MESSAGE(GetVersionDiff);
CLUSTER_JSON_MESSAGE(VersionDiff);
CLUSTER_JSON_MESSAGE(GetSchedules);
CLUSTER_JSON_MESSAGE(ChangeScheduleRequest);
CLUSTER_JSON_MESSAGE(ScheduleRows);
CLUSTER_JSON_MESSAGE(GetProjects);
CLUSTER_JSON_MESSAGE(ChangeProjectRequest);
CLUSTER_JSON_MESSAGE(ProjectRows);
CLUSTER_JSON_MESSAGE(GetPools);
CLUSTER_JSON_MESSAGE(ChangePoolRequest);
CLUSTER_JSON_MESSAGE(PoolRows);
CLUSTER_JSON_MESSAGE(GetMigrations);
CLUSTER_JSON_MESSAGE(DescribeProject);
CLUSTER_JSON_MESSAGE(PlanMigration);
CLUSTER_JSON_MESSAGE(ChangeMigration);
CLUSTER_JSON_MESSAGE(MigrationRows);
CLUSTER_JSON_MESSAGE(ProjectReport);
CLUSTER_JSON_MESSAGE(GetBookings);
CLUSTER_JSON_MESSAGE(ChangeBookingRequest);
CLUSTER_JSON_MESSAGE(BookingRows);

#undef CLUSTER_JSON_MESSAGE

}  // namespace cluster::wire
