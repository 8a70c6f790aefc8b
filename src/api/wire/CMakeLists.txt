cluster_layer(wire LINK cluster_wire_core cluster_model PRIVATE cluster_schema NEEDS json)
