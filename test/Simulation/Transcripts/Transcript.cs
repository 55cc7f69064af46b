using System.Globalization;
using System.Text;
using GrainDb.Interfaces.Keys;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Networks;

namespace GrainDb.Simulation.Transcripts;

/// <summary>
/// What happened in a world without chance, one line an event: milliseconds since the transcript began, who, what.
/// </summary>
internal sealed class Transcript(World world)
{
    private readonly StringBuilder _lines = new();
    private long? _began;

    /// <summary>Writes from now on. What comes before only sets the scene.</summary>
    public void Begin()
    {
        // Timestamps of the database have whole milliseconds, so the transcript begins with one.
        world.RunUntil(
            () => false,
            new TimeSpan(TimeSpan.TicksPerMillisecond - (world.Now % TimeSpan.TicksPerMillisecond))
        );
        _began = world.Now;
    }

    /// <summary>What a process does by itself.</summary>
    public void Does(string who, string what) => Write(who, what);

    /// <summary>What a process tells another one.</summary>
    public void Tells(Message message, string what, bool isLost) =>
        Write($"{message.From} → {message.To}", isLost ? $"{what}  (lost)" : what);

    /// <summary>What is done to the cluster.</summary>
    public void Note(string what) => Write("***", what);

    /// <summary>A timestamp as the time column has it.</summary>
    public string Text(Timestamp timestamp)
    {
        var milliseconds = (
            timestamp.ToTime() - Clocks.NodeClock.Beginning - new TimeSpan(_began ?? 0)
        ).TotalMilliseconds;
        return string.Create(
            CultureInfo.InvariantCulture,
            $"@{milliseconds:0}{(timestamp.Counter > 0 ? $".{timestamp.Counter}" : "")}"
        );
    }

    public override string ToString() => _lines.ToString();

    private void Write(string who, string what)
    {
        if (_began is { } began)
            _lines.Append(
                CultureInfo.InvariantCulture,
                $"{new TimeSpan(world.Now - began).TotalMilliseconds, 7:F1}  {who, -15}  {what}\n"
            );
    }
}
