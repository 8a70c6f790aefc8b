// The field tables of the responses that only the HTTP API has. Each table and its record are
// defined beside the code that responds, and openapi/objects.cpp makes them known to routes.
#pragma once

#include <string>

#include "api/lists/common_fields.hpp"
#include "api/wire/access_messages.hpp"
#include "api/wire/service_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "client/json/error_json.hpp"
#include "cluster/client/access.hpp"
#include "cluster/client/services.hpp"
#include "cluster/keys.hpp"

namespace cluster::gateway {

using operators::FieldTable;
using operators::omit_empty;
using operators::OnlyIf;
using operators::RawJson;
using operators::SchemaType;

struct SubmittedResponse {
  std::string id{};
  std::string schedule{};
};
const FieldTable<SubmittedResponse>& submitted_table();
const FieldTable<std::string>& created_table();
const FieldTable<std::string>& uploaded_table();
const FieldTable<Deployment>& deployed_table();
const FieldTable<NewToken>& created_token_table();
using operators::failure_table;

const FieldTable<struct PageResponse>& page_table();
const FieldTable<wire::ChangesAnswer>& changes_table();
const FieldTable<wire::InstanceRows>& instance_list_table();
const FieldTable<struct OverviewResponse>& overview_table();
const FieldTable<struct HistoryResponse>& metrics_history_table();
const FieldTable<struct TrafficResponse>& traffic_table();

const FieldTable<struct OutputResponse>& output_table();
const FieldTable<struct UsageResponse>& usage_table();
const FieldTable<struct DirectoryResponse>& directory_table();

const FieldTable<struct SessionResponse>& session_table();
const FieldTable<struct AccessResponse>& access_decision_table();

const FieldTable<RangeResult>& key_list_table();
const FieldTable<Revision>& key_revision_table();
const FieldTable<WatchBatch>& key_changes_table();

}  // namespace cluster::gateway
