// The field tables that other tables include, or that routes of the HTTP API name. Each is defined
// in the file of its subject.
#pragma once

#include <string>

#include "api/lists/common_fields.hpp"
#include "api/lists/lists.hpp"
#include "cluster/client/listings.hpp"

namespace cluster::operators {

const FieldTable<TypedReason>& typed_reason_table();
const FieldTable<AgentInfo>& agent_row_table();
const FieldTable<Reservation>& reserved_part_table();
const FieldTable<FrameworkInfo>& framework_row_table();
const FieldTable<RoleInfo>& role_row_table();
const FieldTable<AgentReservation>& reservation_row_table();
const FieldTable<Demand>& demand_table();

const FieldTable<wire::TaskRow>& task_row_table();
const FieldTable<wire::TaskRow>& task_report_table();  // The row, and what its agent has reported.
const FieldTable<TaskDetails::Step>& task_step_table();
const FieldTable<wire::TaskAnswer>& task_details_table();
const FieldTable<Command>& command_table();
std::string command_text(const Command&);  // One text for people.

const FieldTable<JobInfo>& job_row_table();
const FieldTable<JobFailure>& job_failure_table();
const FieldTable<ScheduleInfo>& schedule_row_table();
const FieldTable<ServiceInfo>& service_row_table();
const FieldTable<InstanceInfo>& instance_address_table();
const FieldTable<ChangePlan>& plan_table();
const FieldTable<Explanation>& reasons_table();

const FieldTable<AuditEntry>& audit_row_table();
const FieldTable<GrantRecord>& grant_row_table();
const FieldTable<TokenInfo>& token_row_table();

// These records are private to the files of their tables. json/object_json.hpp prints them.
const FieldTable<struct ShownAgent>& agent_details_table();
const FieldTable<struct ShownFramework>& framework_details_table();
const FieldTable<struct ShownJob>& job_details_table();
const FieldTable<struct ShownService>& service_details_table();

}  // namespace cluster::operators
