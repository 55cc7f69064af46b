using GrainDb.Simulation.Core;
using GrainDb.Simulation.Networks;

namespace GrainDb.Simulation.Transcripts;

/// <summary>
/// A cluster without chance, one client, and what is told of them. Only that happens which the transcript is about.
/// </summary>
internal abstract class Scene
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(20);

    private readonly SimulatedProcess _client;

    protected Scene()
    {
        Transcript = new Transcript(World);
        _client = new SimulatedProcess(World, "client", World.NewRandom("client"));
    }

    public Transcript Transcript { get; }

    protected World World { get; } = new(seed: 0, Trace.None) { HasChance = false };

    protected abstract SimulatedNetwork Network { get; }

    /// <summary>Ends the scene, and returns its transcript.</summary>
    public virtual string End() => Transcript.ToString();

    /// <summary>The client asks a node.</summary>
    public Task<TResult?> Ask<TResult>(string node, object request, Func<ValueTask<TResult>> ask)
        where TResult : class
    {
        Task<TResult?>? asked = null;
        _client.Run(() => asked = Network.CallAsync(_client, node, request, ask, CallTimeout, mayRepeat: false));
        return asked!;
    }

    /// <summary>Goes on until something has happened.</summary>
    public void Until(Func<bool> condition)
    {
        if (!World.RunUntil(condition, CallTimeout))
            throw Stuck();
    }

    /// <summary>Goes on until an answer is there.</summary>
    public void Until(Task answer) => Until(() => answer.IsCompleted);

    /// <summary>Goes on for a while.</summary>
    public void Wait(TimeSpan time)
    {
        World.RunUntil(() => false, time);
        if (World.Failures.Count > 0)
            throw Stuck();
    }

    /// <summary>
    /// Tells of every message, and of every change that <paramref name="look"/> finds after an event.
    /// </summary>
    protected void Watch(Func<Message, string?> words, Action look)
    {
        Network.Attach(_client);
        Network.Arrived = message => Tell(message, isLost: false);
        Network.Lost = message => Tell(message, isLost: true);
        var before = World.AfterEvent;
        World.AfterEvent = process =>
        {
            before?.Invoke(process);
            look();
        };

        void Tell(Message message, bool isLost)
        {
            if (words(message) is { } text)
                Transcript.Tells(message, text, isLost);
        }
    }

    private InvalidOperationException Stuck() =>
        new($"the scenario does not go on: {string.Join('\n', World.Failures)}\n{Transcript}");
}
