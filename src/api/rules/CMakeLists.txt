cluster_layer(rules LINK cluster_wire NEEDS fmt)
