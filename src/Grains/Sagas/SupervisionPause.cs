namespace GrainDb.Grains.Sagas;

/// <summary>
/// The pause between two rounds of <see cref="SagaSupervisor"/>. Rounds take at most a tenth of the time, so that
/// supervision does not slow the sagas down. But a lost saga waits for the next round. So the pause is bounded, however
/// long the last round took, and it ends early if sagas may have lost their activations.
/// </summary>
/// <param name="time">Measures the pause.</param>
/// <param name="isNeeded">
/// Whether a node joined or left, or this node leads a new range. Due sagas may then have lost their activations.
/// </param>
internal sealed class SupervisionPause(TimeProvider time, Func<bool> isNeeded)
{
    /// <summary>The shortest pause, and the interval at which <c>isNeeded</c> is checked.</summary>
    public static readonly TimeSpan Least = TimeSpan.FromSeconds(2);

    /// <summary>
    /// The longest pause, plus at most a quarter. It bounds how long a saga waits whose activation ended unexpectedly.
    /// A slow round of one second still takes only a tenth of the time.
    /// </summary>
    public static readonly TimeSpan Most = TimeSpan.FromSeconds(10);

    /// <summary>Waits until the next round is due.</summary>
    public async Task WaitAsync(TimeSpan round, CancellationToken stopping)
    {
        var pause =
            TimeSpan.FromTicks(Math.Clamp(round.Ticks * 9, Least.Ticks, Most.Ticks))
            * (0.75 + (Random.Shared.NextDouble() / 2)); // keeps nodes from running their rounds together
        for (var left = pause; left > TimeSpan.Zero; left -= Least)
        {
            await Task.Delay(left < Least ? left : Least, time, stopping);
            if (isNeeded())
                return;
        }
    }
}
