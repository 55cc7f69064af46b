using GrainDb.Client;

namespace GrainDb.Paths.Tests.Values;

[Collection(nameof(Databases))]
public sealed class RandomValueTests(Databases databases)
{
    [Fact]
    public async Task Random_values_come_back_equal_or_the_put_throws_and_client_and_silo_write_the_same_bytes()
    {
        var (seeds, refused) = (Effort.Of(25, 1500), 0);
        for (var seed = Effort.FirstSeed; seed < Effort.FirstSeed + seeds; seed++)
        {
            var random = new Random(seed);
            var trial = new Trial(databases, $"random/{seed}");
            try
            {
                await Shape.Draw(random, depth: random.Next(1, 4)).GiveAsync(trial);
            }
            catch (Exception exception)
            {
                throw new InvalidOperationException($"Replay with GRAINDB_FIRST_SEED={seed}.", exception);
            }

            refused += trial.IsRefused ? 1 : 0;
        }

        Assert.InRange(refused, 1, seeds / 3);
    }

    private sealed class Trial(Databases databases, string key) : Shape.IUser
    {
        public bool IsRefused { get; private set; }

        private static CancellationToken Ending => TestContext.Current.CancellationToken;

        public async Task UseAsync<T>(T value, bool mayBeRefused)
        {
            var (client, silo) = (databases.Client.Keyspace<T>("default"), databases.InCluster.Keyspace<T>("default"));
            var (ofClient, ofSilo) = ($"{key}/client", $"{key}/silo");
            var expected = Shape.Dump(value);

            var refusals = await Task.WhenAll(
                Record.ExceptionAsync(() => client.PutAsync(ofClient, value, cancellationToken: Ending)).AsTask(),
                Record.ExceptionAsync(() => silo.PutAsync(ofSilo, value, cancellationToken: Ending)).AsTask()
            );

            var stored = await databases
                .InCluster.Keyspace("default")
                .ScanAsync(KeyRange.Prefix($"{key}/"))
                .ToListAsync(Ending);
            IsRefused = refusals.Any(refusal => refusal is not null);
            if (IsRefused)
            {
                Assert.True(mayBeRefused, $"{typeof(T)}: {refusals[0] ?? refusals[1]}");
                Assert.All(refusals, refusal => Assert.IsType<NotSupportedException>(refusal));
                Assert.Empty(stored);
                return;
            }

            Assert.Equal(stored[0].Value, stored[1].Value);
            Assert.Equal(expected, Shape.Dump((await client.GetAsync(ofSilo, Ending))!.Value));
            Assert.Equal(expected, Shape.Dump((await silo.GetAsync(ofClient, Ending))!.Value));
        }
    }
}
