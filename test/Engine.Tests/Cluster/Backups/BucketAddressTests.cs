using GrainDb.Engine.Backups;
using Xunit;

namespace GrainDb.Engine.Tests.Backups;

public sealed class BucketAddressTests
{
    [Theory]
    [InlineData("gs://bucket/shop")]
    [InlineData("s3:/bucket/shop")]
    [InlineData(" s3://bucket/shop")]
    [InlineData("https://key:hush@store.example/bucket")]
    public void A_wrong_address_is_refused_and_not_taken_for_a_directory(string text)
    {
        Assert.True(BucketAddress.IsOne(text));
        var refusal = Assert.Throws<FormatException>(() => BucketAddress.Parse(text, endpoint: null, region: null));
        Assert.DoesNotMatch("hush", refusal.Message);
    }

    [Theory]
    [InlineData("C:/backups")]
    [InlineData("/mnt/host:/backups")]
    [InlineData("s3")]
    public void A_path_is_no_address(string text) => Assert.False(BucketAddress.IsOne(text));

    [Fact]
    public void An_address_has_a_bucket_and_a_prefix() =>
        Assert.Equal(new("bucket", "shop/", null, null), BucketAddress.Parse("S3://bucket/shop", null, null));
}
