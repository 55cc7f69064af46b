using GrainDb.Engine.Wal.Journals;

namespace GrainDb.Simulation.Core;

/// <summary>Journals whose laps, frames and tails a short run fills many times.</summary>
internal static class TinyJournal
{
    public static JournalSizes Draw(Random random) =>
        new()
        {
            LapBytes = 1024 << random.Next(4),
            FrameBytes = 512 << random.Next(4),
            BatchBytes = 256 << random.Next(4),
            TailBytes = 512 << random.Next(4),
            LapTime = TimeSpan.FromSeconds(1 + random.Next(4)),
        };
}
