# Each method of `Client` is defined in the library of its feature, and cluster_client links all of them.
set(features services schedules images backups volumes network ca pools teams migration)
foreach(folder advice steps transfers ${features})
  add_subdirectory(${folder})
endforeach()

# These calls span features, or only serve tools.
file(GLOB tools CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}
     applications/*.cpp doctor/*.cpp gateway/*.cpp history/*.cpp recovery/*.cpp ../formats/applications/*.cpp)
list(TRANSFORM features PREPEND cluster_client_)
cluster_layer(client COLD LINK ${features} cluster_client_advice cluster_lists cluster_transfers NEEDS fmt json
              SOURCES ${tools} json/calls_by_name.cpp json/description.cpp json/error_json.cpp json/table.cpp)

cluster_layer(client_core COLD LINK cluster_client_steps cluster_lists_core cluster_jobfile cluster_outputs cluster_net
              NEEDS fmt json)

include(json/call_table.cmake)
cluster_uses_call_table(cluster_client)
cluster_uses_call_table(cluster_client_core)
