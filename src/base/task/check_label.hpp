// The label of a task whose network checks connect to the address that its clients use.
#pragma once

namespace cluster {

// Its value is the host that the task's agent advertises.
inline constexpr const char* check_host_label = "cluster.check_host";

}  // namespace cluster
