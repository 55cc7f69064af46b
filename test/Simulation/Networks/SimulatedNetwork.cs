using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Networks;

/// <summary>
/// Carries messages between processes: lost, late, repeated, out of order, and not at all over a link that is cut,
/// which may be so in one direction only. A request may be carried out although its answer is lost, or after its sender
/// has given up.
/// </summary>
internal sealed class SimulatedNetwork(World world, Func<object?, string> describe)
{
    private readonly Random _random = world.NewRandom("network");
    private readonly Dictionary<string, SimulatedProcess> _processes = [];
    private readonly HashSet<(string From, string To)> _cut = [];
    private readonly List<(SimulatedProcess From, string To, Action End)> _calls = [];

    /// <summary>Quality of all links.</summary>
    public LinkFaults Faults
    {
        get => IsMended ? LinkFaults.Good : field;
        set;
    } = LinkFaults.Good;

    /// <summary>What the way from one process to another adds to each delay, also when the network is mended.</summary>
    public Func<string, string, TimeSpan> Distance { get; set; } = static (_, _) => TimeSpan.Zero;

    /// <summary>Told of every message that arrives, before its receiver is.</summary>
    public Action<Message>? Arrived { get; set; }

    /// <summary>Told of every message that finds a link cut or its receiver dead.</summary>
    public Action<Message>? Lost { get; set; }

    /// <summary>Chooses messages that are lost on any link.</summary>
    public Func<Message, bool>? Drops { get; set; }

    /// <summary>Gets each message as it is sent, and adds to its delay.</summary>
    public Func<Message, TimeSpan>? HoldsUp { get; set; }

    /// <summary>
    /// Whether the start of a process ends the calls to its predecessor, as in Orleans
    /// (<c>SiloConnectionMaintainer</c>). Otherwise they wait for their timeout, which is the harder case.
    /// </summary>
    public bool RestartsEndCalls { get; set; }

    /// <summary>Attaches the process that now answers under its name.</summary>
    public void Attach(SimulatedProcess process)
    {
        _processes[process.Name] = process;
        foreach (var call in _calls.Where(call => call.To == process.Name))
            world.Schedule(TimeSpan.Zero, call.From, call.End);
        _calls.RemoveAll(call => call.To == process.Name);
    }

    /// <summary>Nothing gets from one to the other any more; the other direction is not touched.</summary>
    public void Cut(string from, string to)
    {
        if (!IsMended)
            _cut.Add((from, to));
    }

    /// <summary>Takes one cut back.</summary>
    public void Mend(string from, string to) => _cut.Remove((from, to));

    /// <summary>Whether it stays whole from now on, whoever still wants to cut it.</summary>
    public bool IsMended { get; set; }

    /// <summary>Takes all cuts back.</summary>
    public void Heal() => _cut.Clear();

    /// <summary>Asks another process.</summary>
    /// <param name="from">Who asks, and where the answer is delivered.</param>
    /// <param name="to">Name of the process that is asked: whichever bears it when the request arrives.</param>
    /// <param name="request">What it is asked; nobody but the trace reads it.</param>
    /// <param name="handle">Runs as the process that is asked.</param>
    /// <param name="timeout">After it the answer is null, whatever becomes of the request.</param>
    /// <param name="mayRepeat">
    /// Whether the request may arrive twice; clients' requests do not, since nobody but a client sends one again.
    /// </param>
    public Task<TAnswer?> CallAsync<TAnswer>(
        SimulatedProcess from,
        string to,
        object request,
        Func<ValueTask<TAnswer>> handle,
        TimeSpan timeout,
        bool mayRepeat
    )
        where TAnswer : class
    {
        var answered = new TaskCompletionSource<TAnswer?>();
        world.Schedule(timeout, from, () => answered.TrySetResult(null));
        if (RestartsEndCalls)
            _calls.Add((from, to, () => answered.TrySetResult(null)));
        Send(new(from.Name, to, request), onlyTo: null, mayRepeat, process =>
            Answer(process, from, request, handle, answered)
        );
        return answered.Task;
    }

    /// <summary>Tells another process something; nothing comes back.</summary>
    public void Tell(SimulatedProcess from, string to, object what, Action handle, bool mayRepeat = true) =>
        Send(new(from.Name, to, what), onlyTo: null, mayRepeat, _ => handle());

    private async void Answer<TAnswer>(
        SimulatedProcess process,
        SimulatedProcess from,
        object request,
        Func<ValueTask<TAnswer>> handle,
        TaskCompletionSource<TAnswer?> answered
    )
        where TAnswer : class
    {
        var answer = await handle();
        if (process.IsAlive)
            Send(new(process.Name, from.Name, answer, request), from, mayRepeat: true, _ =>
                answered.TrySetResult(answer)
            );
    }

    /// <param name="message">What is sent.</param>
    /// <param name="onlyTo">An answer is for the process that asked, not for its successor.</param>
    /// <param name="mayRepeat">Whether it may arrive twice.</param>
    /// <param name="deliver">Runs as the receiver.</param>
    private void Send(Message message, SimulatedProcess? onlyTo, bool mayRepeat, Action<SimulatedProcess> deliver)
    {
        var copies = _random.NextDouble() < Faults.RepeatShare && mayRepeat ? 2 : 1;
        if (message.From != message.To && _random.NextDouble() < Faults.LossShare)
            copies--;
        var way = Distance(message.From, message.To) + (HoldsUp?.Invoke(message) ?? TimeSpan.Zero);
        for (var copy = 0; copy < copies; copy++)
            world.Schedule(Delay(message.From == message.To) + way, owner: null, () =>
                Arrive(message, onlyTo, deliver)
            );
    }

    private void Arrive(Message message, SimulatedProcess? onlyTo, Action<SimulatedProcess> deliver)
    {
        if (
            _cut.Contains((message.From, message.To))
            || Drops?.Invoke(message) == true
            || !_processes.TryGetValue(message.To, out var process)
            || !process.IsAlive
            || (onlyTo is not null && onlyTo != process)
        )
        {
            if (world.Trace.IsOn)
                world.Trace.Write(world, null, $"lost {message.From} → {message.To}: {Describe(message)}");
            Lost?.Invoke(message);
            return;
        }

        world.Schedule(TimeSpan.Zero, process, () =>
        {
            if (world.Trace.IsOn)
                world.Trace.Write(world, process, $"from {message.From}: {Describe(message)}");
            Arrived?.Invoke(message);
            deliver(process);
        });
    }

    private string Describe(Message message) =>
        message.Request is null
            ? describe(message.Content)
            : $"answer to {describe(message.Request)}: {describe(message.Content)}";

    private TimeSpan Delay(bool isLocal)
    {
        if (isLocal)
            return TimeSpan.FromMicroseconds(20);
        return _random.NextDouble() < Faults.LateShare
            ? Faults.LongDelay * _random.NextDouble()
            : Faults.Delay * (0.5 + _random.NextDouble());
    }
}
