apiVersion: v2
name: etcd
description: A stand-in with the deciding traits of Bitnami's old and new charts, and their names for values.
version: 1.0.0
