//! Tests of the client, against mock servers and real etcd.

mod hostile;
mod login;
mod login_real;
mod real;
mod tls;
