using GrainDb.Engine.Routing;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Simulation;
using GrainDb.Simulation.Clocks;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Hosting;

namespace GrainDb.Engine.Tests.Routing;

/// <summary>
/// Node a sends reads to node b. An answer by letter has the key as its value, and one by a call has none.
/// </summary>
public sealed class MailboxTests : IEnvelopeCarrier, IEnvelopeDispatcher
{
    private static readonly MailOptions Options = new() { MinConcurrentRequests = 2, EnvelopeBytes = 8 << 10 };
    private static readonly RangeId Led = new(1);

    private readonly World _world = new(1, Trace.None) { HasChance = false };
    private readonly SimulatedProcess _process;
    private readonly Dictionary<string, Mailbox> _nodes = [];
    private readonly List<Envelope> _sent = [];
    private ulong _lives;
    private bool _losesAnswers;

    private bool _isStopping;

    public MailboxTests()
    {
        _process = new(_world, "both", _world.NewRandom("threads"));
        Start("a");
        Start("b");
    }

    [Fact]
    public void Many_requests_share_one_envelope_and_so_do_their_answers()
    {
        Open();

        var reads = Ask(20);

        Assert.Equal([20, 20], _sent.Select(envelope => envelope.Letters.Length));
        Assert.Equal(Enumerable.Range(0, 20), reads.Select(read => (int)ValueOf(read)[0]));
    }

    [Fact]
    public void An_envelope_has_a_bounded_size()
    {
        Open();

        Assert.All(Ask(20, bytes: 4 << 10), read => Assert.NotEmpty(ValueOf(read)));
        Assert.Equal(2, _sent.Max(envelope => envelope.Letters.Length));
    }

    [Fact]
    public void Large_requests_and_those_for_the_catalog_or_without_a_leader_keep_their_calls()
    {
        Open();

        Assert.All(
            [.. Ask(3, Options.LetterBytes + 1), .. Ask(3, range: RangeId.Meta), .. Ask(3, range: new(2))],
            read => Assert.Empty(ValueOf(read))
        );
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(5, true)]
    public void A_lone_request_and_a_stopping_node_cause_no_envelope(int count, bool isStopping)
    {
        _isStopping = isStopping;

        Assert.All([.. Ask(count), .. Ask(count)], read => Assert.Empty(ValueOf(read)));
        Assert.Empty(_sent);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Without_answers_later_requests_keep_their_calls_and_a_tick_ends_the_earlier(bool restarts)
    {
        Open();
        _losesAnswers = true;
        var lost = Ask(3);
        Pass(Options.ActivityWindow);

        Assert.All(Ask(3), read => Assert.Empty(ValueOf(read)));
        Assert.DoesNotContain(lost, read => read.IsCompleted);
        if (restarts)
            Start("b");
        Pass(restarts ? Options.Tick * 2 : Options.RequestTimeout);
        Assert.All(lost, read => Assert.IsType<TimeoutException>(read.Exception?.InnerException));
    }

    [Theory]
    [InlineData(null)]
    [InlineData(nameof(MailFaults.AcceptOldTickets))]
    public void An_answer_to_an_earlier_process_ends_no_request(string? error)
    {
        using var made = DeliberateErrors.Make(typeof(MailFaults), error);
        Open();
        Ask(3);
        var late = _sent[^1];
        Start("a");
        Open();
        _losesAnswers = true;
        var waiting = Ask(3);

        _nodes["a"].Receive(late);
        Pass(Options.Tick);

        Assert.All(waiting, read => Assert.Equal(error is not null, read.IsCompleted));
    }

    bool IEnvelopeCarrier.Reaches(string node) => true;

    void IEnvelopeCarrier.Send(string node, Envelope envelope)
    {
        _sent.Add(envelope);
        if (node == "b" || !_losesAnswers)
            _nodes[node].Receive(envelope);
    }

    bool IEnvelopeDispatcher.MayPost(string node) => !_isStopping;

    object IEnvelopeCarrier.ProcessOf(string node) => _nodes[node];

    bool IEnvelopeDispatcher.TryAnswer(RangeId range, object? request, Reply reply) =>
        range == Led
        && request is RangeRead read
        && reply.With(new ValueTask<ReadResult>(new ReadResult { Value = read.Key }));

    void IEnvelopeDispatcher.ReportFailure(Exception exception) => _world.Fail($"{exception}");

    private static byte[] ValueOf(Task<ReadResult> read)
    {
        Assert.True(read.IsCompletedSuccessfully);
        return read.Result.Value.ToArray();
    }

    private static async ValueTask<ReadResult> CallAsync(IKeyRange leader, RangeRead read)
    {
        await Task.Yield();
        return new();
    }

    private void Start(string node) =>
        _nodes[node] = new(
            new(
                node,
                this,
                this,
                Options,
                new SimulatedScheduler(_process, () => TimeSpan.Zero),
                () => ++_lives << 32,
                new NodeClock(_process, new(), _world.NewRandom(node))
            )
        );

    /// <summary>A first crowd keeps its calls, and sends a letter that only asks for its return.</summary>
    private void Open()
    {
        Assert.All(Ask(Options.MinConcurrentRequests), read => Assert.Empty(ValueOf(read)));
        _sent.Clear();
    }

    private List<Task<ReadResult>> Ask(int count, int bytes = 1, RangeId? range = null)
    {
        List<Task<ReadResult>> reads = [];
        var requests = Enumerable
            .Range(0, count)
            .Select(key => new RangeRead(Enumerable.Repeat((byte)key, bytes).ToArray(), default, 1));
        _process.Run(() =>
            reads.AddRange(
                requests.Select(read =>
                    _nodes["a"].To("b").AskLeaderAsync(range ?? Led, read, null!, CallAsync).AsTask()
                )
            )
        );
        Pass(TimeSpan.FromMilliseconds(10));
        return reads;
    }

    private void Pass(TimeSpan time)
    {
        _world.RunUntil(() => false, time);
        Assert.Empty(_world.Failures);
    }
}
