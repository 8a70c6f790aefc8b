// Lists all messages of the admin lane (admin_body.hpp). Only code that treats every one of them
// includes this; other code includes the headers of its subjects.
#pragma once

#include "api/wire/access_messages.hpp"
#include "api/wire/admin_body.hpp"
#include "api/wire/agent_history_messages.hpp"
#include "api/wire/backup_messages.hpp"
#include "api/wire/discovery_messages.hpp"
#include "api/wire/event_messages.hpp"
#include "api/wire/exec_messages.hpp"
#include "api/wire/file_messages.hpp"
#include "api/wire/identity_messages.hpp"
#include "api/wire/image_messages.hpp"
#include "api/wire/input_messages.hpp"
#include "api/wire/job_file_messages.hpp"
#include "api/wire/limit_messages.hpp"
#include "api/wire/maintenance_messages.hpp"
#include "api/wire/member_messages.hpp"
#include "api/wire/migration_messages.hpp"
#include "api/wire/monitor_messages.hpp"
#include "api/wire/pool_messages.hpp"
#include "api/wire/project_messages.hpp"
#include "api/wire/protection_messages.hpp"
#include "api/wire/receipt_messages.hpp"
#include "api/wire/resource_messages.hpp"
#include "api/wire/schedule_messages.hpp"
#include "api/wire/search_messages.hpp"
#include "api/wire/service_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "api/wire/team_messages.hpp"
#include "api/wire/volume_messages.hpp"

namespace cluster::wire {

// Agents answer these; masters answer the others.
using AgentRequests = JoinedTypes<ExecRequests, FileRequests, MonitorRequests, VolumeRequests,
                                  AgentHistoryRequests, ImageRequests, JobFileRequests>::List;
using MasterRequests =
    JoinedTypes<TaskRequests, ResourceRequests, AccessRequests, MemberRequests, ServiceRequests,
                ScheduleRequests, InputRequests, IdentityRequests, BackupRequests,
                ProtectionRequests, ProjectRequests, PoolRequests, MigrationRequests, ImageQueries,
                EventRequests, ReceiptRequests, MaintenanceRequests, JobFileQueries, TeamRequests,
                LimitRequests, SearchRequests>::List;
using AdminAnswers =
    JoinedTypes<CommonAnswers, TaskAnswers, ResourceAnswers, AccessAnswers, MemberAnswers,
                ExecAnswers, FileAnswers, MonitorAnswers, VolumeAnswers, ServiceAnswers,
                ScheduleAnswers, IdentityAnswers, BackupAnswers, ProtectionAnswers, ProjectAnswers,
                PoolAnswers, MigrationAnswers, AgentHistoryAnswers, ImageAnswers, EventAnswers,
                ReceiptAnswers, DiscoveryAnswers, JobFileAnswers, TeamAnswers, LimitAnswers,
                SearchAnswers>::List;

using AdminBodies = JoinedTypes<AdminAnswers, MasterRequests, AgentRequests>::List;

}  // namespace cluster::wire

template <>
struct cluster::Alternatives<cluster::wire::AdminBody> : wire::AdminBodies {};
