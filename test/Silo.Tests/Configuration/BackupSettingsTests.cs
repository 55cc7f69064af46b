using GrainDb.Membership.Starting;
using GrainDb.Silo.Configuration;
using Microsoft.Extensions.Configuration;

namespace GrainDb.Silo.Tests.Configuration;

public sealed class BackupSettingsTests
{
    [Theory]
    [InlineData("BackupEvery=5m", "--backup-every 5m: needs --backups")]
    [InlineData("Backups=b BackupEvery=9s", "--backup-every 9s: must be from 10s to 3650d")]
    [InlineData("BackupKeep=7", "--backup-keep 7: must be from")]
    [InlineData("Backups=s3://", "--backups: the address must be")]
    [InlineData("Backups=s3://bucket/a/../b", "--backups: the address must be")]
    [InlineData("Backups=s3://id:hush@bucket/shop", "--backups: the address must be")]
    [InlineData("S3Endpoint=http://id:hush@127.0.0.1", "--s3-endpoint: the S3 endpoint must be")]
    [InlineData("S3Endpoint=localhost:8333", "--s3-endpoint: the S3 endpoint must be")]
    [InlineData("Backups=azure://account.blob.core.windows.net/shop", "--backups: the name of a container has")]
    [InlineData("Backups=azure://shop?sig=hush", "--backups: the address must be")]
    [InlineData("S3Encryption=hush", "--s3-encryption: the S3 encryption must be")]
    [InlineData("S3Encryption=AES256=hush", "--s3-encryption: the S3 encryption must be")]
    [InlineData("S3Encryption=aws:kms=", "--s3-encryption: the S3 encryption must be")]
    [InlineData("Backups=b S3Encryption=AES256", "--s3-encryption: the S3 encryption applies only")]
    [InlineData("Backups=azure://shop S3Encryption=AES256", "--s3-encryption: the S3 encryption applies only")]
    public void A_mistake_is_named_without_its_secret(string settings, string reason)
    {
        var given = settings
            .Split(' ')
            .Select(pair => pair.Split('=', 2))
            .ToDictionary(pair => pair[0], pair => pair[1]);
        var refusal = Assert.Throws<StartRefusedException>(() =>
            ServerOptionsReader.Read(new ConfigurationBuilder().Build(), given)
        );
        Assert.StartsWith(reason, refusal.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("hush", refusal.ToString(), StringComparison.Ordinal);
    }
}
