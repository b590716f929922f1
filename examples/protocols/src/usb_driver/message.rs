//! What the driver exchanges with the system, the application, the device and its timer.

/// Numbers the requests of the application.
pub type Request = u32;

/// The positions of eight switches, a bit for each.
pub type Switches = u8;

/// What the bar graph shows.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Lights {
    /// That the switches are moving.
    Blinking,
    /// Where they have come to rest.
    Steady(Switches),
}

/// What the device is asked to do. It does one thing at a time.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Transfer {
    /// Take the data of this request.
    Data(Request),
    /// Set the bar graph.
    Show(Lights),
}

/// How a transfer or a request has ended.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Status {
    /// The transfer or request was carried out.
    Done,
    /// The transfer or request was called off in time.
    Cancelled,
    /// The device is not there any more.
    NoDevice,
}

/// What is sent.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Message {
    /// System to driver: the device has power. The system gives one order at a time.
    D0Entry,
    /// System to driver: the device is about to lose power.
    D0Exit,
    /// System to driver: the device was unplugged. The last order.
    SurpriseRemoval,
    /// Driver to system: the order is carried out.
    Obeyed,

    /// Application to driver.
    Submit(Request),
    /// Application to driver: the request is not wanted any more. It may be complete already.
    Cancel(Request),
    /// Driver to application.
    Completed(Request, Status),

    /// Driver to device.
    Begin(Transfer),
    /// Driver to device: end the transfer now. It may have ended already.
    Abort,
    /// Device to driver, once for each transfer.
    Ended(Status),
    /// User to device, and device to driver: the switches stand like this now.
    Switched(Switches),
    /// User to device and to system: the cable is pulled.
    Unplugged,

    /// Driver to timer.
    StartTimer,
    /// Driver to timer.
    StopTimer,
    /// Timer to driver: the time is over.
    Expired,
    /// Timer to driver: it will not expire.
    Stopped,
    /// Timer to driver: it has expired, and says so in a message of its own.
    TooLate,
}
